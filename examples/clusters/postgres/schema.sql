create table registers (key text primary key, value int);
insert into registers values ('x'), ('y');
create table orders (id int primary key);
