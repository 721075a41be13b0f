/** Status of the node in load-child.ts. */
export interface Status {
  readonly isLeader: boolean;
  readonly token: string;
  readonly members: number;
  /** Changes of the leadership, and suspected members. */
  readonly events: readonly string[];
}

/** A process with a node, which answers one request after another. */
export class LoadProcess implements AsyncDisposable {
  #answer = Promise.withResolvers<unknown>();
  readonly #child: Bun.Subprocess;

  private constructor(script: string, database: string) {
    this.#child = Bun.spawn([process.execPath, script, database], {
      stdio: ["ignore", "inherit", "inherit"],
      ipc: (answer) => this.#answer.resolve(answer),
    });
    void this.#child.exited.then(() => this.#answer.reject(new Error("the process has ended")));
  }

  /** Resolves once the node has started. `script` calls `serveParent`. */
  static async start(script: string, database: string): Promise<LoadProcess> {
    const started = new LoadProcess(script, database);
    await started.#next();
    return started;
  }

  status(): Promise<Status> {
    return this.ask("status");
  }

  ask<Answer>(question: "status" | object): Promise<Answer> {
    this.#child.send(question);
    return this.#next();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill();
    await this.#child.exited;
  }

  async #next<Answer>(): Promise<Answer> {
    const answer = await this.#answer.promise;
    this.#answer = Promise.withResolvers();
    this.#answer.promise.catch(() => {}); // the process ends with the test
    return answer as Answer;
  }
}
