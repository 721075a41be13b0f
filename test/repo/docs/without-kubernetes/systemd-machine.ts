// Stands in for a machine with systemd. It has its own /etc, /usr/local/bin, /var/lib and /tmp, and runs the unit that is installed there.
import { chmod, chown, copyFile, link, mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Process } from "../../../kit/cli/process-kit.ts";
import { BINARY } from "../../../process/processes.ts";
import { ROOT } from "../manual.ts";
import { parseVariables, startOn, type Variables } from "./host-programs.ts";
import { type Host, type PrivateNetwork, publicFolder } from "./private-network.ts";

export const INSTALLED_UNIT = "/etc/systemd/system/hedgerow.service";
/** The first id that systemd gives to a dynamic user. It has no entry in /etc/passwd. */
const DYNAMIC_USER = 61184;
/** The last one is the temporary folder, which has the others. */
const OWN_FOLDERS = ["/etc", "/usr/local/bin", "/var/lib", "/tmp"];
const TRACE = "/tmp/system-calls";

export class SystemdMachine implements Host {
  readonly address: string;
  /** Commands run in the temporary folder, which has a copy of the unit. */
  readonly within: readonly string[];

  private constructor(
    host: Host,
    private readonly root: string,
  ) {
    const mounts = OWN_FOLDERS.map((folder) => `mount --bind "$0${folder}" ${folder}`);
    this.address = host.address;
    this.within = [...host.within, "sh", "-ec", `${mounts.join(";")}; cd /tmp; exec "$@"`, root];
  }

  /** Makes a machine that has the binary, as the page asks. */
  static async create(network: PrivateNetwork, name: string): Promise<SystemdMachine> {
    const root = await publicFolder();
    for (const folder of [...OWN_FOLDERS, "/etc/systemd/system"])
      await mkdir(join(root, folder), { recursive: true });
    await chmod(join(root, "tmp"), 0o1777);
    await link(network.hostsFile, join(root, "etc/hosts"));
    await writeFile(join(root, "etc/passwd"), "root:x:0:0::/:/bin/sh\n");
    await copyFile(BINARY, join(root, "usr/local/bin/hedgerow"));
    await copyFile(
      join(ROOT, "deploy/systemd/hedgerow.service"),
      join(root, "tmp/hedgerow.service"),
    );
    return new SystemdMachine(await network.addHost(name), root);
  }

  /** Where this process finds a file of the machine. */
  pathOf(path: string): string {
    return join(this.root, path);
  }

  /** The value of a setting that the installed unit has once. */
  async setting(name: string): Promise<string> {
    const lines = (await this.#read(INSTALLED_UNIT)).split("\n");
    const [line, ...others] = lines.filter((line) => line.startsWith(`${name}=`));
    if (line === undefined || others.length > 0) throw new Error(`the unit needs one ${name}`);
    return line.slice(`${name}=`.length);
  }

  /** Starts the unit's command as DynamicUser, ProtectProc and ProtectKernelTunables do, and records its system calls. */
  async startUnit(): Promise<Process> {
    const state = this.pathOf(`/var/lib/${await this.setting("StateDirectory")}`);
    await mkdir(state, { recursive: true, mode: await this.setting("StateDirectoryMode") });
    await chown(state, DYNAMIC_USER, DYNAMIC_USER);
    const sandbox = `
      mount -o remount,bind,ro /
      mount -t proc -o hidepid=${await this.setting("ProtectProc")} proc /proc
      mount --bind -o ro /proc/sys /proc/sys
      cd ${await this.setting("WorkingDirectory")}
      exec "$@"`;
    const user = [`--reuid=${DYNAMIC_USER}`, `--regid=${DYNAMIC_USER}`, "--clear-groups"];
    const command = [
      ["sh", "-ec", sandbox, "sh"],
      // With -D the started process becomes the node, and gets the test's signals.
      ["strace", "-D", "-f", "-qq", "-o", TRACE],
      ["setpriv", ...user, "--no-new-privs", "--bounding-set=-all"],
      (await this.setting("ExecStart")).split(" "),
    ];
    return startOn(this, command.flat(), await this.#unitVariables());
  }

  /** The system calls and address families that the unit's last process has used. */
  async traced(): Promise<{ calls: Set<string>; families: Set<string> }> {
    const trace = await this.#read(TRACE);
    const ofUnit = trace.slice(trace.indexOf('execve("/usr/local/bin/'));
    const all = (pattern: RegExp) =>
      new Set(Array.from(ofUnit.matchAll(pattern), ([, name = ""]) => name));
    return { calls: all(/^\d+ +(\w+)\(/gm), families: all(/ socket\((\w+)/g) };
  }

  async #unitVariables(): Promise<Variables> {
    const file = await this.#read(await this.setting("EnvironmentFile"));
    return parseVariables(`${await this.setting("Environment")}\n${file}`);
  }

  #read(path: string): Promise<string> {
    return readFile(this.pathOf(path), "utf8");
  }
}
