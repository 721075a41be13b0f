// examples/documents in three pods, under edits from all sides.
import { expect, test } from "bun:test";
import { once } from "node:events";
import { connect } from "node:net";
import { join } from "node:path";
import { temporaryFolder } from "../kit/at-end.ts";
import type { Process } from "../kit/cli/process-kit.ts";
import { SHORT_LEASE, serve, startProcess } from "../kit/cli/serve-kit.ts";
import { freePort } from "../kit/ports.ts";
import { installPythonClient } from "../kit/python.ts";
import { until } from "../kit/wait.ts";

const SOURCE = await Bun.file(join(import.meta.dir, "../../examples/documents/server.py")).text();
const DOCUMENTS = Array.from({ length: 24 }, (_, i) => `document-${i}`);
const PROGRESS_MS = 60_000;
/** The first test may install Python's packages. */
const TIMEOUT_MS = 300_000;

interface Pod {
  readonly node: Process;
  readonly service: Process;
  readonly url: string;
}

/** Returns a function that starts one more pod of a cluster, with this source as its service. */
async function podsOf(source: string, flags: readonly string[] = []): Promise<() => Promise<Pod>> {
  const [folder, python] = await Promise.all([temporaryFolder(), installPythonClient()]);
  await Bun.write(join(folder, "server.py"), source);
  return async () => {
    const node = await serve(folder, ["--attach", "--shards", "251", ...flags]);
    const port = freePort();
    const service = startProcess(["server.py", node.url, `${port}`], folder, {}, [python]);
    const url = `http://127.0.0.1:${port}`;
    await until("the service listens", () => fetch(url).catch(() => null), PROGRESS_MS);
    return { node: node.process, service, url };
  };
}

function patch(pod: Pod, document: string, body: string): Promise<Response> {
  return fetch(`${pod.url}/documents/${document}`, { method: "PATCH", body });
}

async function read(pod: Pod, document: string): Promise<{ fields: Record<string, unknown> }> {
  return await until("a read", async () => {
    const response = await fetch(`${pod.url}/documents/${document}`);
    return response.ok ? ((await response.json()) as { fields: Record<string, unknown> }) : null;
  });
}

/**
 * Edits all documents through all pods. Kills one pod, and then the service of another, each after a further pod has
 * joined. Returns the acknowledged edits that the documents lack.
 */
async function findLostEdits(source: string): Promise<string[]> {
  const startPod = await podsOf(source, SHORT_LEASE);
  const [first, second] = [await startPod(), await startPod()];
  const pods = new Set([first, second]);
  const acknowledged = new Map(DOCUMENTS.map((document) => [document, [] as string[]]));
  let isEditing = true;
  const editors = [...acknowledged].map(async ([document, fields]) => {
    for (let edit = 0; isEditing; edit++) {
      const pod = [...pods][edit % pods.size] as Pod;
      const response = await patch(pod, document, `{"field-${edit}": true}`).catch(() => null);
      if (response?.ok) fields.push(`field-${edit}`);
      await Bun.sleep(100);
    }
  });
  const untilAllAreEdited = () => {
    const goals = [...acknowledged.values()].map((fields) => ({ fields, goal: fields.length + 3 }));
    const isReached = () => goals.every(({ fields, goal }) => fields.length >= goal);
    return until("each document has further edits", isReached, PROGRESS_MS);
  };

  try {
    for (const [pod, processes] of [
      [first, [first.node, first.service]],
      [second, [second.service]],
    ] as const) {
      pods.add(await startPod());
      await untilAllAreEdited();
      for (const { child } of processes) child.kill("SIGKILL");
      pods.delete(pod);
      await untilAllAreEdited();
    }
  } finally {
    isEditing = false;
    await Promise.all(editors);
  }

  const lost: string[] = [];
  for (const [document, edited] of acknowledged) {
    const { fields } = await read([...pods][0] as Pod, document);
    lost.push(...edited.filter((name) => !fields[name]).map((name) => `${document}/${name}`));
  }
  return lost;
}

test(
  "killing pods under edits loses no acknowledged edit",
  async () => expect(await findLostEdits(SOURCE)).toEqual([]),
  TIMEOUT_MS,
);

test(
  "control: an owner that replies before it stores loses acknowledged edits",
  async () => {
    const storeLater =
      "(lambda *args, **options: Timer(1, owned.node.put, args, options).start())(";
    const source = SOURCE.replace("import Event", "$&, Timer").replace(
      "owned.node.put(",
      storeLater,
    );
    expect(await findLostEdits(source)).not.toEqual([]);
  },
  TIMEOUT_MS,
);

test(
  "edits set and remove fields, wrong requests change nothing, and SIGTERM hands the documents over",
  async () => {
    const startPod = await podsOf(SOURCE);
    const first = await startPod();
    await patch(first, "notes", '{"title": "Plans", "draft": true}');
    const edited = { revision: 2, fields: { title: "Plans" } };
    expect(await (await patch(first, "notes", '{"draft": null}')).json()).toEqual(edited);
    for (const body of ["", "{", "[]"])
      expect((await patch(first, "notes", body)).status).toBe(400);
    expect((await patch(first, "notes/1", "{}")).status).toBe(404);

    first.service.child.kill("SIGTERM");
    expect([await first.service.ended(), first.service.stderr]).toEqual([0, ""]);
    expect(await read(await startPod(), "notes")).toEqual(edited);
  },
  TIMEOUT_MS,
);

test(
  "a caller that leaves before the response causes no traceback",
  async () => {
    const pod = await (await podsOf(SOURCE))();
    const caller = connect(Number(new URL(pod.url).port), "127.0.0.1");
    await once(caller, "connect");
    caller.write("PATCH /documents/notes HTTP/1.1\r\ncontent-length: 2\r\n\r\n");
    await read(pod, "notes"); // the service accepts connections in order, so it now has the caller's
    caller.resetAndDestroy();
    await once(caller, "close");

    pod.service.child.kill("SIGTERM");
    expect([await pod.service.ended(), pod.service.stderr]).toEqual([0, ""]);
  },
  TIMEOUT_MS,
);
