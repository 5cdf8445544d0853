"""A register with a thread for each connection. It does not sync the directory of its file."""

import os
import socket
import threading

lock = threading.Lock()


def serve(connection: socket.socket) -> None:
    with connection:
        try:
            request = connection.recv(1)
            with lock:
                if request.isdigit():
                    with open("/new", "wb", buffering=0) as new:
                        new.write(request)
                        os.fsync(new.fileno())
                    os.rename("/new", "/value")
                value = b"0"
                if os.path.exists("/value"):
                    with open("/value", "rb") as current:
                        value = current.read()
            connection.sendall(value)
        except OSError:
            pass


listener = socket.create_server(("", 7000))
while True:
    threading.Thread(target=serve, args=[listener.accept()[0]]).start()
