"""Tic-tac-toe on a clock: each game is a durable actor.

    hedgerow dev                                 # three nodes
    python game.py http://127.0.0.1:9090 3000    # in another terminal; open http://localhost:3000

Any pod serves any game: it sends each move to the game's owner, and relays each stored state to the browsers. Start a
second pod with `python game.py http://127.0.0.1:9091 3001`, and kill the first in the middle of a turn. The game and
its clock go on at http://localhost:3001. A real service would take the player from the user's session.
"""

import json
import os
import random
import re
import sys
import time
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread, Timer

import hedgerow

TURN_SECONDS = 20
KEEP_SECONDS = 3600  # a finished game
HEARTBEAT_SECONDS = 15  # proxies end responses that stay idle
LINES = [(0, 1, 2), (3, 4, 5), (6, 7, 8), (0, 3, 6), (1, 4, 7), (2, 5, 8), (0, 4, 8), (2, 4, 6)]
PAGE = Path(__file__).with_name("page.html").read_bytes()


@hedgerow.actor("games/")
@dataclass
class Game:
    """Runs on the pod that owns the game."""

    board: list[str] = field(default_factory=lambda: [""] * 9)
    player: str = "X"
    turn_ends_at: float = 0  # for the page's countdown; 0 while no clock runs
    result: str = ""
    last_move: str = ""

    @hedgerow.method
    def move(self, step: hedgerow.Step, player: str, square: int) -> None:
        if self.result:
            raise hedgerow.Rejected("game_over", "The game is over.")
        if player != self.player:
            raise hedgerow.Rejected("not_your_turn", f"It is {self.player}'s turn.")
        if square not in self.free_squares():
            raise hedgerow.Rejected("taken", "That square is taken.")
        self.last_move = f"{player} has moved."
        self.mark(step, square)

    @hedgerow.method
    def restart(self, step: hedgerow.Step) -> None:
        if not self.result:
            raise hedgerow.Rejected("not_over", "The game is not over.")
        step.delete()

    def on_alarm(self, step: hedgerow.Step) -> None:
        if self.result:
            step.delete()
            return
        self.last_move = f"{self.player} ran out of time, and got a random square."
        self.mark(step, random.choice(self.free_squares()))

    def free_squares(self) -> list[int]:
        return [square for square, taken in enumerate(self.board) if not taken]

    def mark(self, step: hedgerow.Step, square: int) -> None:
        self.board[square] = self.player
        has_won = any(all(self.board[each] == self.player for each in line) for line in LINES)
        if has_won or all(self.board):
            self.result = f"{self.player} wins" if has_won else "A draw"
            self.turn_ends_at = 0
            step.set_alarm(KEEP_SECONDS)
        else:
            self.player = "O" if self.player == "X" else "X"
            self.turn_ends_at = step.time.timestamp() + TURN_SECONDS
            step.set_alarm(TURN_SECONDS)  # replaces the alarm of the last turn


class RequestHandler(BaseHTTPRequestHandler):
    """Runs on any pod, and keeps no state."""

    timeout = 10

    def handle(self) -> None:
        with suppress(ConnectionError):  # the browser has left
            super().handle()

    @property
    def game(self) -> hedgerow.ActorHandle[Game] | None:
        name = re.fullmatch(r"/games/([\w-]{1,100})", self.path)
        return node.actor(Game, name[1]) if name else None

    def do_GET(self) -> None:
        if self.game is None:
            self.respond(HTTPStatus.OK, PAGE, "text/html")
            return
        self.respond(HTTPStatus.OK, b"retry: 1000\n\n", "text/event-stream")
        try:
            while True:
                self.relay(self.game)
        except hedgerow.StoppedError:
            return  # this pod stops, and the browser connects to another
        except hedgerow.HedgerowError as error:
            self.log_error("%s", error)

    def do_POST(self) -> None:
        if self.game is None:
            self.respond(HTTPStatus.NOT_FOUND, b"No such path: use /games/NAME.")
            return
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        try:
            if move := re.fullmatch(rb"([XO]) ([0-8])", body):
                self.game.call(Game.move, move[1].decode(), int(move[2]))
            elif body == b"restart":
                self.game.call(Game.restart)
            else:
                self.respond(HTTPStatus.BAD_REQUEST, b"A move is a player and a square, such as X 4.")
                return
            self.respond(HTTPStatus.OK, b"")
        except hedgerow.RejectedError as error:
            self.respond(HTTPStatus.CONFLICT, error.rejection.text.encode())
        except hedgerow.HedgerowError as error:
            self.log_error("%s", error)
            self.respond(HTTPStatus.SERVICE_UNAVAILABLE, b"The move is not confirmed. If it does not show, try again.")

    def relay(self, game: hedgerow.ActorHandle[Game]) -> None:
        """Sends the game, and then each change until the next heartbeat is due."""
        with game.watch() as states:
            Timer(HEARTBEAT_SECONDS, states.close).start()
            for state in states:
                clock = {"seconds_left": state.turn_ends_at - time.time(), "turn_seconds": TURN_SECONDS}
                self.wfile.write(f"data: {json.dumps(asdict(state) | clock)}\n\n".encode())

    def respond(self, status: HTTPStatus, body: bytes, content_type: str = "text/plain") -> None:
        self.send_response_only(status)
        self.send_header("content-type", f"{content_type}; charset=utf-8")
        self.send_header("x-accel-buffering", "no")
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    # Without arguments it runs in a pod of deploy/attach, and listens on all interfaces.
    node_url, port = sys.argv[1:] or (os.environ["HEDGEROW_SERVER"], os.environ.get("PORT", "3000"))
    host, token = "127.0.0.1" if sys.argv[1:] else "", os.environ.get("HEDGEROW_TOKEN")
    with hedgerow.attach(node_url, token=token, actors=[Game], close_on_signal=True) as node:
        server = ThreadingHTTPServer((host, int(port)), RequestHandler)
        Thread(target=server.serve_forever, daemon=True).start()
        print(f"open http://localhost:{port}", flush=True)
        node.wait_closed()  # until SIGTERM or Ctrl-C, which hand the games over
