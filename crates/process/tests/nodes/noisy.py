"""Answers each connection with text that varies between runs on Linux."""
import random
import socket
import threading
import time


def answer(connection):
    with connection:
        connection.sendall(f"{random.random()} {time.time_ns()} {set('abc')} {object()}".encode())


server = socket.create_server(("", 7000))
while True:
    threading.Thread(target=answer, args=server.accept()[:1]).start()
