import { expect } from "bun:test";
import type { DescMethod } from "@bufbuild/protobuf";
import { CLIENT_METHODS } from "../../src/rpc/client-services.ts";
import { END_OF_STREAM_FLAG, envelope } from "../../src/rpc/envelopes.ts";
import { cli } from "../kit/cli/cli-kit.ts";
import type { Prng } from "../simulation/world/prng.ts";
import { join, mutate } from "./kit/bytes.ts";
import { hostileBytes } from "./kit/messages.ts";
import { rounds, test } from "./kit/rounds.ts";

const PRINTING = [
  "put key value",
  "get key --limit -1",
  "put key value --ttl 5s",
  "get --prefix key --limit 1",
  "delete key",
  "purge --prefix key/",
  "send hello",
  "send hello --key k",
  "owner key --explain",
  "broadcast hello",
  "actor show key",
  "actor retry-alarm key name",
  "actor cancel-activity key id",
  "actor erase key",
  "members",
  "leader",
  "status",
  "watch key",
  "watch --prefix key",
];
/** Commands that run another command under a claim. */
const HOLDING = ["lock name", "semaphore acquire name --limit 1"];

function hostileResponse(prng: Prng, { output, methodKind }: DescMethod): Response {
  const unary = methodKind === "unary";
  const type = `application/${unary ? "" : "connect+"}proto`;
  const headers = { "content-type": prng.chance(0.95) ? type : "text/html" };
  const status = prng.chance(0.9) ? 200 : prng.pick([302, 404, 500, 503]);
  if (unary) return new Response(hostileBytes(prng, output), { status, headers });
  const end = envelope(Buffer.from(prng.pick(["{}", '{"error":{"code":"aborted"}}', "{", "7"])));
  end[0] = END_OF_STREAM_FLAG;
  const messages = [0, 1].map(() => envelope(hostileBytes(prng, output)));
  const stream = join(...messages, end);
  return new Response(prng.chance(0.5) ? stream : mutate(prng, stream), { status, headers });
}

test("any response is printed, or becomes one line on stderr", async () => {
  const codes = await rounds(300, async (prng) => {
    using server = Bun.serve({
      port: 0,
      hostname: "127.0.0.1",
      fetch(request) {
        const name = new URL(request.url).pathname.split("/").at(-1);
        const method = Object.values(CLIENT_METHODS).find((known) => known.name === name);
        return method === undefined
          ? new Response("", { status: 404 })
          : hostileResponse(prng, method);
      },
    });
    const command = prng.pick([...PRINTING, ...HOLDING]);
    const isHolding = HOLDING.includes(command);
    const isJson = !isHolding && prng.chance(0.5);
    const argv = [...command.split(" "), "--server", `http://127.0.0.1:${server.port}`];
    if (isHolding) argv.push("--", "true");
    if (isJson) argv.push("--json");
    const { code, stdout, stderr } = await cli(argv);
    const fail = (problem: string) => {
      throw new Error(`${command}: exit code ${code}: ${problem}: ${stderr.slice(0, 1_000)}`);
    };
    // A claim that could not be released has another line, and so has each outage that a prefix watch outlasts.
    const notices = /^.*: (not released, .*|trying again)\n/gm;
    const lines = stderr.replace(notices, "").split("\n").length - 1;
    const isBroadcast = command.startsWith("broadcast"); // it prints failures of members to stdout
    if (code !== 0 ? lines !== 1 && !isBroadcast : lines > 1) fail(`${lines} lines`);
    if (/ {4}at |defect|Invalid|undefined|TypeError|RangeError/.test(stderr)) fail("a defect");
    // No response may control the terminal. `send` prints the bytes of the reply.
    // biome-ignore lint/suspicious/noControlCharactersInRegex: it searches for these
    if (!command.startsWith("send") && /[\0-\x08\x0b-\x1f]/.test(stdout)) {
      fail(`control characters in ${JSON.stringify(stdout)}`);
    }
    if (isJson && code === 0) {
      for (const line of stdout.trimEnd().split(/\n(?=[{[])/)) if (line !== "") JSON.parse(line);
    }
    return code;
  });
  expect(codes).toEqual(expect.arrayContaining([0, 1]));
});
