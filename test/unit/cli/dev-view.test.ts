import { describe, expect, test } from "bun:test";
import { create } from "@bufbuild/protobuf";
import type { Output } from "../../../src/cli/context.ts";
import type { Environment } from "../../../src/cli/flag.ts";
import type { PlannedNode } from "../../../src/cli/dev/plan.ts";
import { nodeRow, type NodeRow, type ProcessState } from "../../../src/cli/dev/node-row.ts";
import { devView } from "../../../src/cli/dev/view.ts";
import {
  type StatusResponse,
  StatusResponseSchema,
} from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";

const planned: PlannedNode = { number: 20, httpPort: 65_500, peerPort: 65_535, grpcPort: null };

function row(known: Partial<ProcessState> = {}, answer: StatusResponse | null = null): NodeRow {
  const process = {
    planned,
    pid: 4_194_304,
    exit: null,
    lastLine: "",
    hasAnswered: false,
    isStopping: false,
    isPaused: false,
    isCutOff: false,
    ...known,
  };
  return nodeRow(process, answer, false);
}

const status = create(StatusResponseSchema, {
  node: "127.0.0.1:65535",
  leader: "127.0.0.1:65534",
  token: "1735787045123456",
  members: [{ address: "127.0.0.1:65535" }],
});

/** A terminal with 80 columns. */
function terminal(write: (text: string) => void): Output {
  const writeBytes = async () => {};
  return {
    isTerminal: true,
    columns: () => 80,
    pendingBytes: () => 0,
    write,
    writeBytes,
    draw: write,
  };
}

/** A view, and its output so far. */
function viewOf(environment: Environment = { NO_COLOR: "1" }) {
  const written = { text: "" };
  const output = terminal((more) => (written.text += more));
  return { view: devView(output, false, environment), written };
}

/** The lines that a terminal shows after this output. */
function shownBy(text: string): string[] {
  const lines = [""];
  let [y, x] = [0, 0];
  for (const [part, up] of text
    .replaceAll("\u001b", "␛")
    .matchAll(/␛\[(\d+)A|␛\[0J|\r|\n|[^\r\n␛]+/g)) {
    if (up !== undefined) y -= Number(up);
    else if (part === "\r") x = 0;
    else if (part === "\n") [y, x] = [y + 1, 0];
    else if (part.startsWith("␛")) lines.splice(y, Infinity, (lines[y] ?? "").slice(0, x));
    else {
      const line = (lines[y] ?? "").padEnd(x);
      lines[y] = line.slice(0, x) + part + line.slice(x + part.length);
      x += part.length;
    }
    lines[y] ??= "";
  }
  return lines;
}

describe("the live table", () => {
  test("80 columns are enough for address, role, health and process of each node", () => {
    const { view, written } = viewOf();
    view.update([row({}, status), row(), row({ exit: { code: 1, signal: null } })]);
    expect(written.text.split("\n").slice(0, 4)).toEqual([
      "NODE  ADDRESS                 ROLE      HEALTH    PID      MEMBERS",
      "20    http://127.0.0.1:65500  follower  ready     4194304  1",
      "20    http://127.0.0.1:65500            starting  4194304",
      "20    http://127.0.0.1:65500            dead      4194304",
    ]);
  });

  test("with --workers, a column has the number of each node's workers", () => {
    const { view, written } = viewOf();
    view.update([
      { ...row({}, status), workers: 300 },
      { ...row({}, status), workers: 0 },
    ]);
    expect(written.text).toMatch(/HEALTH +WORKERS .*\n.*ready +300 .*\n.*ready +0 /);
  });

  test("with --attach, 80 columns also have the number and the roles of the attached processes", () => {
    const { view, written } = viewOf();
    const processes = [
      { name: "web/1", active: ["leadership", "keys", "broadcasts"], standby: [] },
      { name: "web/2", active: ["broadcasts"], standby: ["keys"] },
    ];
    view.update([{ ...row({}, status), processes }, { ...row({}, status), processes: [] }, row()]);
    expect(written.text.split("\n").slice(0, 4)).toEqual([
      "NODE  ADDRESS                 ROLE      HEALTH    ATTACHED             PID",
      "20    http://127.0.0.1:65500  follower  ready     2: leadership, keys  4194304",
      "20    http://127.0.0.1:65500  follower  ready     none                 4194304",
      "20    http://127.0.0.1:65500            starting                       4194304",
    ]);
  });

  test("events are above the table, the keys below; a ^C at the cursor shifts no line", () => {
    const { view, written } = viewOf();
    view.update([row()]);
    view.setFooter("q quit");
    view.say("an event\n");
    written.text += "^C";
    view.setFooter("");
    view.update([row({ exit: { code: 0, signal: null }, isStopping: true })]);
    expect(shownBy(written.text)).toEqual([
      "an event",
      "NODE  ADDRESS                 ROLE      HEALTH    PID      MEMBERS",
      "20    http://127.0.0.1:65500            stopped   4194304",
      "",
    ]);
  });

  test("a node's last log line is shown as the cause of its death, unless the node was killed", () => {
    const note = (exit: ProcessState["exit"]) => row({ exit, lastLine: "last words" }).note;
    expect(note({ code: 1, signal: null })).toBe("exit code 1: last words");
    expect(note({ code: null, signal: "SIGKILL" })).toBe("SIGKILL");
  });

  test("the table has colors unless NO_COLOR is set", () => {
    const dead = row({ exit: { code: 1, signal: null } });
    for (const [environment, isRed] of [
      [{}, true],
      [{ NO_COLOR: "" }, true],
      [{ NO_COLOR: "1" }, false],
    ] as const) {
      const { view, written } = viewOf(environment);
      view.update([dead]);
      expect(written.text.includes("\u001b[31m20")).toBe(isRed);
    }
  });

  test("a terminal that cannot move its cursor gets a line for each change", () => {
    const { view, written } = viewOf({ TERM: "dumb" });
    view.update([row()]);
    view.update([row()]);
    expect(written.text).toBe(
      "node 20 starting  http://127.0.0.1:65500  peer 127.0.0.1:65535  pid 4194304\n",
    );
  });
});

test("a node that does not answer has no number of members", () => {
  expect(row().members).toBeNull();
  expect(row({ exit: { code: 0, signal: null }, isStopping: true }, status).members).toBeNull();
  expect(row({}, status).members).toBe(1);
});
