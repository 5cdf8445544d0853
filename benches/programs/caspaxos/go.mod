module caspaxos

go 1.21
