// A real kube-apiserver on its own etcd, both on loopback. It has no kubelet, so it judges manifests and runs no pod.
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { join } from "node:path";
import { Process } from "../kit/cli/process-kit.ts";
import { freePort } from "../kit/ports.ts";
import { until } from "../kit/wait.ts";

const START_MS = 120_000;

export class KubeApiserver implements AsyncDisposable {
  readonly #processes: Process[] = [];

  private constructor(readonly folder: string) {}

  /** `programs` is the folder with `kube-apiserver` and `etcd`. All files go into `folder`. */
  static async start(programs: string, folder: string): Promise<KubeApiserver> {
    await using onFailure = new AsyncDisposableStack();
    const server = onFailure.use(new KubeApiserver(folder));
    const [etcd, etcdPeer] = [`http://127.0.0.1:${freePort()}`, `http://127.0.0.1:${freePort()}`];
    const port = freePort();
    const token = randomUUID();
    await server.#writeFiles(port, token);
    server.#spawn(join(programs, "etcd"), {
      "data-dir": "etcd",
      "listen-client-urls": etcd,
      "advertise-client-urls": etcd,
      "listen-peer-urls": etcdPeer,
      "unsafe-no-fsync": true,
    });
    server.#spawn(join(programs, "kube-apiserver"), {
      "etcd-servers": etcd,
      "bind-address": "127.0.0.1",
      "advertise-address": "127.0.0.1",
      "endpoint-reconciler-type": "none", // it refuses loopback
      "secure-port": port,
      "cert-dir": "certs",
      "token-auth-file": "tokens.csv",
      "service-cluster-ip-range": "10.0.0.0/24",
      "service-account-issuer": "https://issuer.example",
      "service-account-key-file": "accounts.key",
      "service-account-signing-key-file": "accounts.key",
      "disable-admission-plugins": "ServiceAccount", // a dry run creates no account for its pods
    });
    await until("kube-apiserver is ready", () => server.#isReady(port, token), START_MS);
    onFailure.move();
    return server;
  }

  /** Runs `kubectl`, and returns its errors and warnings; empty if the server has accepted everything. */
  async kubectl(words: readonly string[], stdin = ""): Promise<string> {
    const flags = ["--kubeconfig", "kubeconfig", "--cache-dir", "cache"];
    const { exitCode, stderr } = await Bun.$`kubectl ${flags} ${words} < ${new Response(stdin)}`
      .cwd(this.folder)
      .env({ ...process.env, KUBECONFIG: join(this.folder, "kubeconfig") })
      .quiet()
      .nothrow();
    return exitCode === 0 ? `${stderr}` : `exit code ${exitCode}: ${stderr}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { child } of this.#processes) child.kill("SIGKILL");
    await Promise.all(this.#processes.map((process) => process.ended()));
  }

  async #writeFiles(port: number, token: string): Promise<void> {
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: "prime256v1" });
    const cluster = {
      server: `https://127.0.0.1:${port}`,
      "certificate-authority": "certs/apiserver.crt",
    };
    const files = {
      "accounts.key": privateKey.export({ type: "sec1", format: "pem" }),
      "tokens.csv": `${token},test,test,system:masters\n`,
      kubeconfig: JSON.stringify({
        clusters: [{ name: "test", cluster }],
        users: [{ name: "test", user: { token } }],
        contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
        "current-context": "test",
      }),
    };
    for (const [name, text] of Object.entries(files))
      await Bun.write(join(this.folder, name), text);
  }

  #spawn(program: string, flags: Readonly<Record<string, string | number | boolean>>): void {
    const words = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    this.#processes.push(new Process(words, this.folder, {}, [program]));
  }

  #isReady(port: number, token: string): Promise<boolean> {
    const ended = this.#processes.find(({ child }) => child.exitCode !== null);
    if (ended !== undefined) throw new Error(`a server ended: ${ended.stderr.slice(-2_000)}`);
    return fetch(`https://127.0.0.1:${port}/readyz`, {
      headers: { authorization: `Bearer ${token}` },
      tls: { rejectUnauthorized: false },
    }).then(
      ({ ok }) => ok,
      () => false,
    );
  }
}
