"""Tic-tac-toe on a clock: each game is a key with a state and an alarm.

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


@dataclass
class Game:
    board: list[str] = field(default_factory=lambda: [""] * 9)
    player: str = "X"
    turn_ends_at: float = 0  # for the page's countdown; 0 while no clock runs
    result: str = ""
    last_move: str = ""


def play(game: Game, message: bytes, step: hedgerow.Step) -> None:
    """Runs on the game's owner. A message is a move, such as "X 4", or "restart"."""
    if game.result and message == b"restart":
        step.delete()
        return
    if game.result:
        raise hedgerow.Rejected("game_over", "The game is over.")
    if not re.fullmatch(rb"[XO] [0-8]", message):
        raise hedgerow.Rejected("no_move", "A move is a player and a square, such as X 4.")
    player, square = message.decode().split()
    if player != game.player:
        raise hedgerow.Rejected("not_your_turn", f"It is {game.player}'s turn.")
    if game.board[int(square)]:
        raise hedgerow.Rejected("taken", "That square is taken.")
    game.last_move = f"{player} has moved."
    mark(game, int(square), step)


def time_is_up(game: Game, step: hedgerow.Step) -> None:
    """Runs when the alarm rings, on the pod that owns the game by then."""
    if game.result:
        step.delete()
        return
    game.last_move = f"{game.player} ran out of time, and got a random square."
    mark(game, random.choice([square for square, taken in enumerate(game.board) if not taken]), step)


def mark(game: Game, square: int, step: hedgerow.Step) -> None:
    game.board[square] = game.player
    has_won = any(all(game.board[each] == game.player for each in line) for line in LINES)
    if has_won or all(game.board):
        game.result = f"{game.player} wins" if has_won else "A draw"
        game.turn_ends_at = 0
        step.set_alarm(KEEP_SECONDS)
    else:
        game.player = "O" if game.player == "X" else "X"
        game.turn_ends_at = time.time() + TURN_SECONDS
        step.set_alarm(TURN_SECONDS)  # replaces the alarm of the last turn


class RequestHandler(BaseHTTPRequestHandler):
    """Runs on any pod, and keeps no state."""

    timeout = 10

    def handle(self) -> None:
        with suppress(ConnectionError):  # the browser has left
            super().handle()

    @property
    def key(self) -> str | None:
        return self.path[1:] if re.fullmatch(r"/games/[\w-]{1,100}", self.path) else None

    def do_GET(self) -> None:
        if self.key is None:
            self.respond(HTTPStatus.OK, PAGE, "text/html")
            return
        self.respond(HTTPStatus.OK, b"retry: 1000\n\n", "text/event-stream")
        try:
            while True:
                self.relay(self.key)
        except hedgerow.StoppedError:
            return  # this pod stops, and the browser connects to another
        except hedgerow.HedgerowError as error:
            self.log_error("%s", error)

    def do_POST(self) -> None:
        if self.key is None:
            self.respond(HTTPStatus.NOT_FOUND, b"No such path: use /games/NAME.")
            return
        message = self.rfile.read(int(self.headers.get("content-length", 0)))
        try:
            self.respond(HTTPStatus.OK, node.send_to_owner(self.key, message))
        except hedgerow.RejectedError as error:
            self.respond(HTTPStatus.CONFLICT, error.rejection.text.encode())
        except hedgerow.HedgerowError as error:
            self.log_error("%s", error)
            self.respond(HTTPStatus.SERVICE_UNAVAILABLE, b"The move is not confirmed. If it does not show, try again.")

    def relay(self, key: str) -> None:
        """Sends the game, and then each change until the next heartbeat is due."""
        with node.watch(key) as versions:  # before the read, so no move falls between the two
            Timer(HEARTBEAT_SECONDS, versions.close).start()
            self.send_game(node.get(key))
            for version in versions:
                self.send_game(version)

    def send_game(self, entry: hedgerow.Entry | None) -> None:
        game = json.loads(entry.value) if entry and not entry.deleted else asdict(Game())
        event = game | {"seconds_left": game["turn_ends_at"] - time.time(), "turn_seconds": TURN_SECONDS}
        self.wfile.write(f"data: {json.dumps(event)}\n\n".encode())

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
    games = hedgerow.KeyState(Game, on_message=play, on_alarm=time_is_up)
    with hedgerow.attach(node_url, token=token, key_states={"games/": games}, close_on_signal=True) as node:
        server = ThreadingHTTPServer((host, int(port)), RequestHandler)
        Thread(target=server.serve_forever, daemon=True).start()
        print(f"open http://localhost:{port}", flush=True)
        node.wait_closed()  # until SIGTERM or Ctrl-C, which hand the games over
