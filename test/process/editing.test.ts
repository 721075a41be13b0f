// A server of documents with its state in memory, behind the nodes of three pods, through a rolling restart.
import { describe, expect, test } from "bun:test";
import { type Editor, EditingPods } from "./editing-pods.ts";
import { until } from "../kit/wait.ts";

const DOCUMENTS = Array.from({ length: 12 }, (_, i) => `document-${i}`);
const TYPE_EVERY_MS = 200;

/** Three clients for each document. They type until `stopTyping`. */
class Editors implements Disposable {
  readonly lines = new Map<string, string[]>();
  readonly all: { readonly document: string; readonly name: string; readonly editor: Editor }[];
  readonly #timer: Timer;

  constructor(pods: EditingPods) {
    this.all = DOCUMENTS.flatMap((document) =>
      ["ann", "bob", "eve"].map((name) => ({ document, name, editor: pods.open(document) })),
    );
    let count = 0;
    this.#timer = setInterval(() => {
      count++;
      for (const { document, name, editor } of this.all) {
        const line = `${name} ${count}`;
        this.lines.set(document, [...(this.lines.get(document) ?? []), line]);
        editor.type(line);
      }
    }, TYPE_EVERY_MS);
  }

  stopTyping(): void {
    clearInterval(this.#timer);
  }

  /** Documents in which a client sees a missing or duplicate line. */
  get incomplete(): string[] {
    const incomplete = this.all.filter(
      ({ document, editor }) => !this.isWhole(document, editor.text),
    );
    return [...new Set(incomplete.map(({ document }) => document))];
  }

  isWhole(document: string, text: string): boolean {
    return sorted(text.split("\n").slice(0, -1)) === sorted(this.lines.get(document) ?? []);
  }

  [Symbol.dispose](): void {
    this.stopTyping();
    for (const { editor } of this.all) editor.leave();
  }
}

function sorted(lines: readonly string[]): string {
  return [...lines].sort().join("\n");
}

describe.skipIf(Bun.which("node") === null)("documents in the memory of a server", () => {
  test("pods are replaced one by one: all see every edit, and it is stored", async () => {
    await using pods = await EditingPods.start();
    using editors = new Editors(pods);
    // They keep typing, so on a slow machine there is no moment at which all are saved.
    await Promise.all(
      editors.all.map(({ editor }) => until("an editor is there", () => editor.isSaved)),
    );
    for (const pod of pods.pods) await pods.replace(pod);
    editors.stopTyping();
    await until("all see all", () => editors.incomplete.length === 0);
    for (const document of DOCUMENTS) {
      const texts = editors.all.filter((each) => each.document === document);
      expect(new Set(texts.map(({ editor }) => editor.text)).size).toBe(1);
    }
    expect(editors.all.flatMap(({ editor }) => editor.closeCodes)).toContain(1012);
    editors[Symbol.dispose]();
    for (const document of DOCUMENTS) {
      expect(editors.isWhole(document, await pods.stored(document))).toBe(true);
    }
  }, 180_000);

  test("control: without the nodes between, people of one document do not see each other", async () => {
    await using pods = await EditingPods.start({ isRouted: false });
    using editors = new Editors(pods);
    await until("all have typed", () => editors.lines.size === DOCUMENTS.length);
    editors.stopTyping();
    await until("all is saved", () => editors.all.every(({ editor }) => editor.isSaved));
    await Bun.sleep(3_000); // the servers store after 2 s
    expect(editors.incomplete).toEqual(DOCUMENTS);
  }, 180_000);
});
