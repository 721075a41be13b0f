import { expect } from "bun:test";
import { AUTHORITY_KEY } from "../../../../../src/tls/authority.ts";
import { inFolder, Process } from "../../../../kit/cli/process-kit.ts";
import { freePortRange } from "../../../../kit/ports.ts";
import { freshDatabase, GO_SYSTEM_TABLES } from "../../../../kit/spanner/database.ts";
import { TcpProxy } from "../../../../kit/tcp-proxy.ts";
import { describeWithEmulator } from "../../../../kit/spanner/rule.ts";
import { expectWithin, realTimeTests, Stopwatch } from "../../../../kit/real-time.ts";

const AT_ONCE_MS = 500;

describeWithEmulator("while a node starts", () => {
  realTimeTests(60_000)(
    "if Spanner stops responding after the opening, SIGTERM ends serve at once with code 0",
    () =>
      inFolder(async (folder) => {
        await using database = await freshDatabase(GO_SYSTEM_TABLES);
        await using proxy = await TcpProxy.before(database.host);
        const { passed } = proxy.loseReplyTo(AUTHORITY_KEY);
        const port = freePortRange(2);
        const peer = ["--peer-addr", `127.0.0.1:${port}`];
        const http = ["--http-addr", `127.0.0.1:${port + 1}`];
        const argv = ["serve", ...peer, ...http, "--store", `spanner:${database.path}`];
        const serve = new Process(argv, folder, { SPANNER_EMULATOR_HOST: proxy.host });
        await passed;
        proxy.blackHole();
        const stopwatch = new Stopwatch();
        serve.child.kill("SIGTERM");
        expect([await serve.ended(), serve.stderr]).toEqual([0, ""]);
        expectWithin("the end", stopwatch.read(), AT_ONCE_MS);
      }),
  );
});
