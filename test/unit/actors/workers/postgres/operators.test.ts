// The operators' commands for actors, alarms and queued calls, on nodes whose processes are workers.
import { expect, test } from "bun:test";
import { attach, keyState, textOf } from "../../../../../src/client/node.ts";
import { cli } from "../../../../kit/cli/cli-kit.ts";
import { testFolder } from "../../../../kit/cli/process-kit.ts";
import { serve } from "../../../../kit/cli/serve-kit.ts";
import { inboxDatabase } from "../../../../kit/postgres/inbox-database.ts";
import { describeWithPostgres } from "../../../../kit/postgres/rule.ts";
import { until } from "../../../../kit/wait.ts";

describeWithPostgres("operators of workers", () => {
  test("the commands show, change, retry and erase actors at a node that has no worker", async () => {
    const { url: store, createInbox, queue } = await inboxDatabase();
    await createInbox("subs/");
    const folder = await testFolder();
    const flags = ["--store", store, "--workers", "--state-prefix", "subs/,other/"];
    const [empty, home] = [await serve(folder, flags), await serve(folder, flags)];
    const run = (line: string) => cli([...line.split(" "), "--server", empty.url]);
    const printed = async (line: string) => {
      const { code, stdout, stderr } = await run(line);
      expect(code, `${line}: ${stderr}`).toBe(0);
      return stdout;
    };

    // No node takes keys before the first worker.
    await printed("put subs/0 {}");
    expect(await printed("actor show subs/0")).toContain("subs/0");
    await printed("actor erase subs/0");

    let isBroken = true;
    const note = ({ notes }: { notes: string[] }, text: string) => {
      if (isBroken && text !== "open") throw new Error("the bank is down");
      notes.push(text);
    };
    const subs = keyState({
      initial: { notes: [] as string[] },
      onMessage: (state, data) => note(state, JSON.parse(textOf(data))),
      alarms: { charge: { attempts: 1, run: (state) => note(state, "charge") } },
    });
    const other = keyState({ initial: {}, onMessage() {} });
    await using bystander = await attach(home.url, { keyStates: { "other/": other } });
    await using worker = await attach(home.url, { keyStates: { "subs/": subs } });
    const notesOf = async (key: string) =>
      JSON.parse((await bystander.getEntry(key))?.value ?? "{}").notes?.join();
    const ownerOf = async (key: string) => await printed(`owner ${key}`);
    await worker.sendToOwner("subs/0", '"open"', { timeoutMs: 60_000 });
    const key = await until("the node without workers owns a key", async () => {
      for (let id = 1; id < 20; id++)
        if ((await ownerOf(`subs/${id}`)).includes(empty.peer)) return `subs/${id}`;
      return null;
    });
    await worker.sendToOwner(key, '"open"', { timeoutMs: 60_000 });

    expect(await printed(`actor show ${key}`)).toMatch(/open.*charge|charge.*open/s);
    expect((await run(`actor set-alarm ${key} chrage --in 1h`)).stderr).toContain("charge");
    await printed(`actor set-alarm ${key} charge --in 1h`);
    expect(await printed(`actor show ${key}`)).toContain("pending");
    await printed(`actor cancel-alarm ${key} charge`);
    expect(await printed(`actor show ${key}`)).not.toContain("pending");

    for (const retry of [`actor retry-alarm ${key} charge`, "alarms retry subs/"]) {
      const before = await notesOf(key);
      isBroken = true;
      await printed(`actor set-alarm ${key} charge --in 0s`);
      await until("the alarm has failed", async () =>
        (await printed("alarms --failed")).includes("the bank is down"),
      );
      isBroken = false;
      await printed(retry);
      await until("the alarm has fired", async () => (await notesOf(key)) === `${before},charge`);
    }

    isBroken = true;
    await queue(key, '"pay"');
    await until("the call has failed", async () => (await printed("inbox")).includes("the bank"));
    isBroken = false;
    await printed("inbox retry-all subs/");
    await until("the call has run", async () => (await notesOf(key)).endsWith(",pay"));

    // The other service stays, so the nodes still own the keys.
    await worker.close();
    const id = await queue(key, '"late"');
    await queue(key, '"later"');
    expect(await printed(`inbox calls ${key}`)).toContain(id);
    await printed(`inbox discard ${key} ${id}`);
    expect(await printed(`actor show ${key}`)).toContain("pay");
    const refused = await run(`actor set-alarm ${key} charge --in 1h --timeout 2s`);
    expect([refused.code, refused.stderr]).toEqual([
      1,
      expect.stringContaining("start that service"),
    ]);
    await printed(`actor erase ${key}`);
    expect(await notesOf(key)).toBeUndefined();
    expect(await printed(`inbox calls ${key}`)).not.toContain("later");
  });
});
