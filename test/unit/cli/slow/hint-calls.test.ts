// Commands whose further call only serves a hint, behind a proxy that does not pass that call on.
import { expect, test } from "bun:test";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";
import { serve } from "../../../kit/cli/serve-kit.ts";

/** Far longer than the test's timeout, so a command that waits for the hint fails the test. */
const LONG_TIMEOUT = ["--timeout", "1h"];
const TIMEOUT_MS = 90_000;
const HINT_PATHS = /InboxService|AlarmCounts/;

const REFUSALS: Readonly<Record<string, () => Response | Promise<Response>>> = {
  "a redirect": () => Response.redirect("/login", 302),
  "a page with 200": () => new Response("<p>Welcome", { headers: { "content-type": "text/html" } }),
  "503": () => new Response("down", { status: 503 }),
  nothing: () => new Promise(() => {}),
};

test(
  "whatever a proxy responds to a hint's call, the command makes it once, succeeds, and says what it lacks",
  async () => {
    const node = await serve(await temporaryFolder(), ["--shards", "3"]);
    const prepare = async (line: string): Promise<void> =>
      expect(await cli([...line.split(" "), "--server", node.url])).toMatchObject({ code: 0 });
    await prepare("states add subs/");
    await prepare("put subs/1 {}");

    const check = async (name: string, refuse: (typeof REFUSALS)[string], n: number) => {
      let hints = 0;
      const proxy = Bun.serve({
        hostname: "127.0.0.1",
        port: 0,
        idleTimeout: 0,
        async fetch(request) {
          const { pathname } = new URL(request.url);
          if (pathname === "/login") return new Response("<p>Log in");
          const { method, headers } = request;
          if (!HINT_PATHS.test(pathname))
            return fetch(node.url + pathname, { method, headers, body: await request.bytes() });
          hints++;
          return refuse();
        },
      });
      atEnd(() => void proxy.stop(true));
      const run = async (line: string): Promise<string> => {
        hints = 0;
        const argv = [...line.split(" "), ...LONG_TIMEOUT, "--server", proxy.url.origin];
        const { code, stdout, stderr } = await cli(argv);
        expect({ code, hints }, `${line} after ${name}: ${stderr}`).toEqual({ code: 0, hints: 1 });
        return stdout + stderr;
      };
      expect(await run("actor show subs/1")).toMatch(/state +\{\}.*cannot read the queued calls/s);
      await prepare(`states add unused-${n}/`);
      expect(await run(`states remove unused-${n}/`)).toContain("an unknown number of pending");
    };
    await Promise.all(Object.entries(REFUSALS).map(([name, refuse], n) => check(name, refuse, n)));
  },
  TIMEOUT_MS,
);
