// Adds the tests of the app's test helpers to a shop, and watches the cluster that they must not reach.
import { join } from "node:path";
import { atEnd } from "../../../kit/at-end.ts";
import type { Shop } from "./shop.ts";

/** Number of tests in the example and in the modules that `addAppTests` adds. */
export const APP_TESTS = 49;

const OTHER_ALIAS = `
DATABASES["other"] = {**DATABASES["default"], "TEST": {"MIRROR": "default"}}
`;

/** Points HEDGEROW_SERVER and HEDGEROW_STORE at a listener. Returns a function that counts its connections. */
export async function addAppTests(shop: Shop): Promise<() => number> {
  await shop.addModule("test_app.py");
  await shop.addModule("test_production_rules.py");
  for (const actor of ["counter.py", "probe.py"])
    await shop.append("shop/jobs.py", await Bun.file(join(import.meta.dir, actor)).text());
  await shop.append("mysite/settings.py", OTHER_ALIAS);
  let connections = 0;
  const listener = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    socket: {
      open(socket) {
        connections++;
        socket.end();
      },
      data() {},
    },
  });
  atEnd(() => listener.stop(true));
  shop.env.HEDGEROW_SERVER = `http://127.0.0.1:${listener.port}`;
  shop.env.HEDGEROW_STORE = `postgres://nobody@127.0.0.1:${listener.port}/production`;
  return () => connections;
}
