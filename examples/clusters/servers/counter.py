"""Serves a counter over HTTP. As a program, it keeps the counter in memory."""

from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


def serve(add: Callable[[int], int]) -> None:
    """Answers `POST /add/AMOUNT` and `GET /read` with the sum that `add` returns."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.answer(add(0))

        def do_POST(self) -> None:
            self.answer(add(int(self.path.removeprefix("/add/"))))

        def answer(self, total: int) -> None:
            self.wfile.write(f"HTTP/1.0 200 OK\r\nContent-Length: {len(str(total))}\r\n\r\n{total}".encode())

    ThreadingHTTPServer(("", 8000), Handler).serve_forever()


if __name__ == "__main__":
    amounts = []

    def add_in_memory(amount: int) -> int:
        amounts.append(amount)
        return sum(amounts)

    serve(add_in_memory)
