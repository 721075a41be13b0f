import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Hedgerow } from "../../../src/index.ts";
import { Process } from "../../kit/cli/process-kit.ts";

const ROOT = join(import.meta.dir, "../../..");

/** Runs the programs of one page under docs/. The programs share a folder, and so a database. */
export class DocumentedPods implements AsyncDisposable {
  readonly #folder = mkdtempSync(join(tmpdir(), "hedgerow-docs-"));
  readonly #running: Process[] = [];
  #started = 0;

  constructor(private readonly page: string) {}

  /** Starts a node of the test on the database of the programs. */
  node(): Promise<Hedgerow> {
    return Hedgerow.start({
      store: `sqlite:${join(this.#folder, "hedgerow.db")}`,
      address: "127.0.0.1:0",
    });
  }

  /** Starts the program behind the comment `<!-- name -->`, on another port than 3000. `edit` changes its source. */
  async start(
    name: string,
    port = 3000,
    edit = (source: string) => source,
    env: Readonly<Record<string, string>> = {},
  ): Promise<Process> {
    const text = await Bun.file(join(ROOT, "docs", this.page)).text();
    const source = new RegExp(`<!-- ${name} -->\n\n\`\`\`ts\n(.*?)\`\`\``, "s").exec(text)?.[1];
    if (source === undefined) throw new Error(`${this.page} has no program ${name}`);
    // Each pod has its own address. Processes on one machine need different ports.
    await Bun.write(
      join(this.#folder, "hedgerow.ts"),
      `import { Hedgerow as Library } from ${JSON.stringify(join(ROOT, "src/index.ts"))};
      export * from ${JSON.stringify(join(ROOT, "src/index.ts"))};
      export const Hedgerow = { start: (options) => Library.start({ ...(options?.network ? {} : { address: "127.0.0.1:0" }), ...options }) };`,
    );
    const path = join(this.#folder, `${name}-${this.#started++}.ts`);
    const own = edit(source).replace('"hedgerow"', '"./hedgerow.ts"').replaceAll("3000", `${port}`);
    await Bun.write(path, own);
    const program = new Process([path], this.#folder, env, [process.execPath]);
    this.#running.push(program);
    return program;
  }

  /** Stops all programs, since a pod of another program would also own keys. */
  async stop(): Promise<void> {
    for (const { child } of this.#running) child.kill("SIGTERM");
    await Promise.all(this.#running.splice(0).map((program) => program.ended()));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    rmSync(this.#folder, { recursive: true });
  }
}
