import { describe, expect, test } from "bun:test";
import { Http2Connection } from "../../../src/router/http2/connection.ts";
import type { Field, Fields } from "../../../src/router/http2/hpack.ts";
import { END, type Stream } from "../../../src/router/http2/stream.ts";
import type { Pipe } from "../../../src/router/pipe.ts";
import { LONG } from "../../kit/long.ts";
import { Prng } from "../../simulation/world/prng.ts";
import { BASE_SEED } from "../../kit/seeds.ts";
import { twoNodes } from "./cluster.ts";
import {
  type Abort,
  connectClient,
  connectPipe,
  type Framing,
  listenForPipes,
  type Side,
  startApplication,
  VERSIONS,
  type Version,
} from "./endpoints.ts";
import { until } from "../../kit/wait.ts";

// Random requests go to an application directly, through the owner's router, and through another node's. Client and
// application must see the same each time. A request depends only on its seed: `TEST_SEED=17 bun test FILE` begins with it.

/** Among the requests from this seed on, an abort can be taken for an end. */
const CONTROL_SEED = 1;
const REQUESTS = LONG ? 750 : 120;
const INTERRUPTED_REQUESTS = LONG ? 50 : 12;
const TIMEOUT_MS = 600_000;

interface Message {
  readonly head: Fields;
  /** null: no body. */
  readonly framing: Framing | null;
  readonly pieces: readonly string[];
  readonly trailers: Fields;
}

interface Plan {
  readonly request: Message;
  readonly interim: Fields | null;
  readonly response: Message;
  /** Whether the response is complete before the request's body begins. */
  readonly respondsEarly: boolean;
  /** Who ends in the middle, when, and how. */
  readonly fault: {
    readonly who: "client" | "application" | "owner";
    readonly when: "upload" | "wait" | "download";
    readonly how: Abort;
  } | null;
}

const NAMES = ["cookie", "set-cookie", "accept", "x-a", "x-b-bin", "authorization", "link", "via"];

function randomText(prng: Prng, length: number, lowest: number): string {
  const period = Array.from({ length: 61 }, () => lowest + prng.int(256 - lowest));
  return Buffer.alloc(length, Buffer.from(period)).toString("latin1");
}

function randomFields(prng: Prng, most: number): Field[] {
  return Array.from({ length: prng.int(most + 1) }, (_, at) => {
    const length = at === 0 && most > 3 && prng.chance(0.1) ? 20_000 : prng.pick([0, 3, 20, 200]);
    return [prng.pick(NAMES), randomText(prng, length, 33).replaceAll("\x7f", ",")];
  });
}

function randomMessage(prng: Prng, start: Fields, framing: Framing | "length" | null): Message {
  const head = [...start, ...randomFields(prng, 8)];
  if (framing === null) return { head, framing, pieces: [], trailers: [] };
  const pieces = Array.from({ length: 2 + prng.int(3) }, () =>
    randomText(prng, 1 + prng.int(prng.pick([10, 1_000, 20_000, 400_000])), 0),
  );
  if (framing !== "length") {
    return { head, framing, pieces, trailers: framing === "chunks" ? randomFields(prng, 3) : [] };
  }
  head.push(["content-length", String(pieces.join("").length)]);
  return { head, framing: "chunks", pieces, trailers: [] };
}

/** With `endsOwner` the response is of a kind that a move aborts. */
function randomPlan(seed: number, version: Version, endsOwner = false): Plan {
  const prng = new Prng(seed);
  const when = prng.pick(["upload", "wait", "download"] as const);
  const who = endsOwner ? "owner" : prng.pick(["client", "application", null, null] as const);
  const codes = version === "HTTP/2" ? [0, 2, 7, 8, 11, 0xbeef] : [];
  const fault: Plan["fault"] = who && {
    who,
    when,
    how: prng.pick<Abort>(["close", "reset", ...codes]),
  };
  const needsBody = fault?.when === "upload" || endsOwner;
  const reads = needsBody ? [] : fault === null ? ["GET", "GET", "HEAD", "OPTIONS"] : ["GET"];
  const method = prng.pick(["POST", "PUT", "PATCH", ...reads]);
  const hasBody = method[0] === "P";
  const path = prng.pick(["/", "/a%2Fb/../c?d=%zz&e", "//x;y?", "/\xc3\xa9"]);
  const expects = hasBody && prng.chance(0.2);
  const start: Field[] = [
    [":method", method],
    [":path", path],
  ];
  if (expects) start.push(["expect", "100-continue"]);
  if (prng.chance(0.3)) start.push(["te", "trailers"]);
  const status = prng.pick(["200", "200", "206", "404", "503", ...(fault ? [] : ["204", "304"])]);
  const isEmpty = method === "HEAD" || status === "204" || status === "304";
  const type = prng.pick(["text/event-stream", "application/octet-stream"]);
  const framings = ["chunks", "close", ...(endsOwner ? [] : (["length"] as const))] as const;
  const responseStart: Field[] = [
    [":status", status],
    ["content-type", type],
  ];
  if (isEmpty && status !== "204") responseStart.push(["content-length", "17"]);
  const framing = isEmpty ? null : prng.pick(framings);
  const hints: Fields = [[":status", "103"], ...randomFields(prng, 3)];
  return {
    request: randomMessage(prng, start, hasBody ? prng.pick(["chunks", "length"] as const) : null),
    interim: expects ? [[":status", "100"]] : prng.chance(0.2) ? hints : null,
    response: randomMessage(prng, responseStart, framing),
    respondsEarly: fault === null && framing !== "close" && prng.chance(0.2),
    fault,
  };
}

/** An application, and the steps of requests to it. */
class Player {
  readonly port: number;
  readonly #arrived = new Map<string, Side>();
  #lastId = 0;

  constructor(private readonly version: Version) {
    this.port = startApplication(version, (side) => {
      const id = side.field("x-id") ?? "";
      // A GET that the application has dropped on a reused connection comes once more.
      if (this.#arrived.has(id)) side.abort("reset");
      else this.#arrived.set(id, side);
    });
  }

  /** Plays the plan at a port. `endOwner` is called at a fault of the owner. Returns what both sides have seen. */
  async play(plan: Plan, port: number, key: string, endOwner?: (client: Side) => unknown) {
    const { request, interim, response, respondsEarly, fault } = plan;
    const id = String(++this.#lastId);
    const client = await connectClient(this.version, port);
    client.sendHead([...request.head, ["x-id", id], ["x-shard-key", key]], request.framing);
    await until(() => this.#arrived.has(id));
    const application = this.#arrived.get(id) as Side;
    if (interim !== null) application.sendHead(interim, null);
    await until(() => interim === null || client.heads.length > 0);
    const upload = () => send(request, client, application, fault?.when === "upload");
    const download = () => {
      application.sendHead(response.head, response.framing);
      return send(response, application, client, fault?.when === "download");
    };
    if (respondsEarly) await download();
    await upload();
    if (!respondsEarly && (fault === null || fault.when === "download")) await download();
    if (fault?.who === "owner") await endOwner?.(client);
    else if (fault !== null) (fault.who === "client" ? client : application).abort(fault.how);
    await until(() => fault === null || (application.isGone && client.end !== null));
    const seen = { client: seenBy(client, plan), application: seenBy(application, plan) };
    client.abort("close");
    application.body = "";
    return seen;
  }
}

/** Sends the body, or with `stops` its first piece. Resolves when the receiver has it. */
async function send(message: Message, sender: Side, receiver: Side, stops: boolean): Promise<void> {
  const pieces = stops ? message.pieces.slice(0, 1) : message.pieces;
  for (const piece of pieces) sender.sendData(piece);
  if (!stops && message.framing !== null) sender.sendEnd(message.trailers);
  await until(() => receiver.end !== null || (stops && receiver.body === pieces[0]));
}

/** Fields that an intermediary may add or change, and the test's own. */
const IGNORED = /^(x-forwarded-|hedgerow-|x-id$|x-shard-key$|transfer-encoding$)/;

function seenBy(side: Side, { fault }: Plan) {
  // A router reports a missing response as 502.
  const isMissing = side.field(":status") === "502";
  const heads = (isMissing ? side.heads.slice(0, -1) : side.heads).map((head) => {
    const fields = head.filter(([name]) => !IGNORED.test(name));
    return fields.sort(([a], [b]) => Number(a === "te") - Number(b === "te"));
  });
  const body = isMissing ? "" : side.body;
  const hasCode = typeof fault?.how === "number" && fault.who !== "owner";
  return {
    heads,
    body: `${body.length} bytes, hash ${Bun.hash(body)}`,
    trailers: side.trailers,
    end: isMissing ? "aborted" : side.end,
    code: hasCode ? side.code : null,
  };
}

/** Throws at the first request whose result at one of the ports differs from its direct result. */
async function compare(
  version: Version,
  player: Player,
  ports: number[],
  key: string,
  first: number,
) {
  for (let seed = first; seed < first + REQUESTS; seed++) {
    const plan = randomPlan(seed, version);
    const direct = await player.play(plan, player.port, key);
    for (const port of ports) {
      const routed = await player.play(plan, port, key).catch(String);
      expect(routed, `TEST_SEED=${seed} differs`).toEqual(direct);
    }
  }
}

/** Starts a relay with a defect: it passes each abort on as an end. Returns its port. */
function startFaultyRelay(version: Version, to: number): number {
  const joinPipes = (from: Pipe, other: Pipe) => {
    from.sink = { data: (bytes) => other.write(bytes), drained() {}, closed: () => other.end() };
  };
  const joinStreams = (from: Stream, other: Stream) => {
    const closed = () => {
      other.send(END);
      other.reset(0);
    };
    from.sink = { receive: (part) => other.send(part), drained() {}, closed };
  };
  return listenForPipes(async (pipe) => {
    pipe.pause();
    const upstream = await connectPipe(to);
    pipe.resume();
    if (version === "HTTP/1.1") {
      joinPipes(pipe, upstream);
      joinPipes(upstream, pipe);
      return;
    }
    const application = new Http2Connection({ pipe: upstream, onClosed() {} });
    const onStream = (stream: Stream) => {
      const other = application.reserve();
      joinStreams(stream, other);
      joinStreams(other, stream);
    };
    new Http2Connection({ pipe, onStream, onClosed() {} });
  });
}

describe.each([...VERSIONS])("%s", (version) => {
  test(
    "random requests give the same result as without a router, also if client or application aborts",
    async () => {
      const player = new Player(version);
      const { cluster, a, b } = await twoNodes(player.port);
      await compare(version, player, [a.router.port, b.router.port], cluster.keyOf(a), BASE_SEED);
    },
    TIMEOUT_MS,
  );

  test.each(["releases its keys", "stops"])(
    "if the owner %s in the middle, both sides see the same as at a broken connection",
    async (ending) => {
      const player = new Player(version);
      const { cluster, a, b } = await twoNodes(player.port, player.port, { drainMs: 50 });
      const key = cluster.keyOf(a);
      const seeds = Array.from({ length: INTERRUPTED_REQUESTS }, (_, i) => BASE_SEED + i);
      const plans = seeds.map((seed) => randomPlan(seed, version, true));
      const breakConnection = (client: Side) => client.abort("reset");
      const direct = await Promise.all(
        plans.map((plan) => player.play(plan, player.port, key, breakConnection)),
      );
      let halfDone = 0;
      const endAfterLast = () => {
        if (++halfDone < 2 * plans.length) return;
        return ending === "stops" ? a.router.stop() : a.owners.participate(false);
      };
      const playAll = (port: number) =>
        Promise.all(plans.map((plan) => player.play(plan, port, key, endAfterLast)));
      expect(await Promise.all([a.router.port, b.router.port].map(playAll))).toEqual([
        direct,
        direct,
      ]);
    },
    TIMEOUT_MS,
  );

  test(
    "control: a relay that passes an abort on as an end is found",
    async () => {
      const player = new Player(version);
      const ports = [startFaultyRelay(version, player.port)];
      const failure = await compare(version, player, ports, "a", CONTROL_SEED).catch(String);
      expect(failure).toMatch(/differs.*"end": "ended"/s);
    },
    TIMEOUT_MS,
  );
});
