// Stands in for a node of Go's hedge. It does nothing by itself but renew its lock. Imports nothing of src.
import { createServer, type Socket } from "node:net";
import { createInterface } from "node:readline";
import { freePort } from "../ports.ts";
import { finish, GoContender } from "../spanner/go-contender.ts";
import { NAME } from "../spanner/go-kit.ts";
import { GoLog } from "../spanner/go-log.ts";
import type { Sql } from "../spanner/sql.ts";
import { until } from "../wait.ts";
import { ask, base64, fromBase64, memberList, membersOf, testReply } from "./lines.ts";

const HEARTBEAT_MS = 400;

const failed = (text: string) => `ACK ${base64(text)}`;

export class HedgeStandIn implements AsyncDisposable {
  readonly log: GoLog;
  members: Set<string>;
  /** Whether it takes connections without responding, like a paused process. */
  isPaused = false;
  readonly #lock: GoContender;
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer((socket) => void this.#serve(socket));
  #renewing: Promise<void> | null = null;
  #isStopped = false;

  constructor(
    private readonly sql: Sql,
    leaseMs: number,
    readonly address = `127.0.0.1:${freePort()}`,
  ) {
    this.members = new Set([address]);
    this.log = new GoLog(sql, this.address);
    this.#lock = new GoContender(sql, { name: NAME, id: this.address, leaseMs });
    this.#server.listen(Number(this.address.split(":")[1]), "127.0.0.1");
  }

  /** Takes the lock as soon as it is free, and keeps it until `resign`. */
  async lead(): Promise<void> {
    const take = async () => (await this.#lock.insertFirst()) || finish(this.#lock.attempt());
    await until("the Go node takes the lock", take);
    this.#renewing = (async () => {
      do {
        await this.#lock.heartbeat();
        await Bun.sleep(HEARTBEAT_MS);
      } while (this.#renewing !== null);
    })();
  }

  /** Stops renewing the lock, which then expires. */
  async resign(): Promise<void> {
    const renewing = this.#renewing;
    this.#renewing = null;
    await renewing;
  }

  /** Sends a line to the node in the lock's row, once that node has confirmed that it leads. */
  async askLeader(line: string): Promise<string | null> {
    const leader = await until("a leader confirms", async () => {
      const { writer } = await this.#lock.leader();
      return (await ask(writer, "LDR")) === "ACK" ? writer : null;
    });
    return ask(leader, line);
  }

  async heartbeat(): Promise<void> {
    this.members = new Set(membersOf((await this.askLeader(`HEY ${this.address}`)) ?? ""));
  }

  /** Asks for a permit once. Returns "acquired", or the error. */
  async tryAcquire(name: string, limit: number): Promise<string> {
    await this.askLeader(`SEM ${name} ${limit} ${this.address}`);
    const response = await this.askLeader(`SEA ${name} ${this.address}`);
    return response === "ACK" ? "acquired" : fromBase64(response?.slice("ACK ".length) ?? "");
  }

  async release(name: string): Promise<void> {
    await this.askLeader(`SER ${name} ${this.address}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
    await this.resign();
  }

  async #serve(socket: Socket): Promise<void> {
    this.#sockets.add(socket);
    socket.on("close", () => this.#sockets.delete(socket));
    const lines = createInterface({ input: socket.on("error", () => {}) }).on("error", () => {});
    try {
      for await (const line of lines) {
        if (this.isPaused) continue;
        const response = await this.#respond(line);
        if (response === null) break;
        socket.write(`${response}\n`);
      }
    } catch {
      // The caller has reset the connection, or the database is gone at the end of a test.
    }
    socket.end();
  }

  async #respond(line: string): Promise<string | null> {
    if (line === "HEY") return "ACK";
    if (line.startsWith("LDR")) return (await this.#leads()) ? "ACK" : "";
    const [command, first, second = "", third = ""] = line.split(" ");
    if (first === undefined) return null;
    switch (command) {
      case "HEY":
        return memberList(this.members.add(first));
      case "MEM":
        this.members = new Set([...membersOf(first), this.address]);
        return "ACK";
      case "ALL":
        return this.#handle("broadcast", first);
      case "SND":
        if (await this.#leads()) return this.#handle("send", first);
        return base64("hedge: no leader available");
      case "PUT":
        return (await this.#leads()) ? this.#put(first, second === "noappend") : "";
      case "SEM":
        return this.#create(first, Number(second), third);
      case "SEA":
        return this.#acquire(first, second);
      case "SER":
        await this.log.release(first, second);
        return "ACK";
      default:
        return null;
    }
  }

  async #leads(): Promise<boolean> {
    const { token } = await this.#lock.leader();
    return token !== "" && token === this.#lock.token;
  }

  #handle(kind: "send" | "broadcast", payload: string): string {
    try {
      return `ACK ${base64(testReply(kind, this.address, fromBase64(payload)))}`;
    } catch (error) {
      return base64((error as Error).message);
    }
  }

  async #put(payload: string, noAppend: boolean): Promise<string> {
    const { key, value } = JSON.parse(fromBase64(payload)) as { key: string; value: string };
    await this.log.put(key, value, { noAppend });
    return "ACK";
  }

  async #create(name: string, limit: number, caller: string): Promise<string> {
    const found = await this.log.readSemaphore(name);
    if (found === null) await this.log.createSemaphore(name, limit, caller);
    if (found === null || found.limit === limit) return "ACK";
    return failed("semaphore already exists with a different limit");
  }

  /** hedge checks the holders in the background. */
  async #acquire(name: string, caller: string): Promise<string> {
    await this.#deleteSilentHolders(name);
    if ((await this.log.readSemaphore(name)) === null) return failed(`0:${name} not found`);
    const outcome = await this.log.acquire(name, caller);
    if (outcome === "acquired") return "ACK";
    return failed(outcome === "full" ? "1:hedge/semaphore: semaphore full" : `0:${outcome}`);
  }

  async #deleteSilentHolders(name: string): Promise<void> {
    const id = `__hedge/semaphore/${name}`;
    for (const [key] of await this.sql.query("select key from logtable where id = @id", { id })) {
      const holder = key?.split("=")[1] ?? "";
      if (/^127\.0\.0\.1:\d+$/.test(holder) && (await ask(holder, "HEY")) === "ACK") continue;
      await this.sql.execute(`delete from logtable where key in ('${key}')`);
    }
  }
}
