"""A counter. The primary copies each addition to the backup, which serves the reads."""
import socket, sys

total = 0

def replicate(request):
    while True:
        try:
            with socket.create_connection(("backup", 7000), timeout=0.5) as backup:
                backup.sendall(request.encode())
                if backup.recv(100):
                    return
        except OSError:
            print("no answer from the backup, retrying", request.strip())

def handle(request):
    global total
    if request.startswith("add"):
        if sys.argv[1] == "primary":
            replicate(request)
        # The bug: the backup applies a retried request again.
        total += int(request.split()[1])
    return f"{total}\n"

listener = socket.create_server(("", 7000))
while True:
    with listener.accept()[0] as connection:
        try:
            connection.sendall(handle(connection.makefile().readline()).encode())
        except OSError:
            pass
