import { expect, test } from "bun:test";
import { LOCAL, portOf, twoNodes } from "./cluster.ts";

/** Starts an application that responds with its name and the request. Returns its port. */
function application(name: string): number {
  const server = Bun.serve({
    ...LOCAL,
    async fetch(request) {
      const headers = Object.fromEntries(request.headers);
      const { pathname, search } = new URL(request.url);
      const body = await request.text();
      return Response.json({ name, path: pathname + search, headers, bytes: body.length });
    },
  });
  return portOf(server);
}

test("any node sends a request to its key's owner, whose application gets lock and token", async () => {
  const { cluster, a, b } = await twoNodes(application("a"), application("b"));
  for (const [name, owner] of Object.entries({ a, b })) {
    const key = cluster.keyOf(owner);
    for (const { at } of [a, b]) {
      const headers = { "x-shard-key": key, "hedgerow-token": "forged" };
      for (const body of ["", "x".repeat(300_000)]) {
        const response = await fetch(`http://${at}/p?q=1`, { method: "POST", headers, body });
        const seen = (await response.json()) as { headers: Record<string, string> };
        const { token } = owner.owners.messages.owned(key) ?? {};
        expect(seen).toMatchObject({ name, path: "/p?q=1", bytes: body.length });
        expect(seen.headers["hedgerow-token"]).toBe(token as string);
        expect(seen.headers["hedgerow-lock"]).toContain("shard");
        expect(seen.headers["x-forwarded-for"]).toBe("127.0.0.1");
      }
    }
  }
});
