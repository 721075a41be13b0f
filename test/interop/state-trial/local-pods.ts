import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { BINARY, freePlaces, Node, type Place } from "../../process/processes.ts";
import { postgresSettings } from "../../process/stores.ts";
import { PodGroup } from "./pod-group.ts";

/** Starts a pod on 127.0.0.1 for each driver's command. Returns when all own keys. They end with the test. */
export async function startLocalPods(
  postgresHost: string,
  flags: readonly string[],
  commands: readonly (readonly string[])[],
): Promise<PodGroup> {
  const folder = await temporaryFolder();
  const group = new PodGroup();
  atEnd(() => group[Symbol.asyncDispose]());
  const { env } = postgresSettings(postgresHost);
  const newNode = () =>
    new Node(folder, freePlaces(1)[0] as Place, ["--attach", ...flags], BINARY, env);
  await Promise.all(commands.map((command) => group.addService(group.addPod(newNode(), command))));
  await group.until("all pods own keys", async () => {
    const shards = JSON.stringify(await group.call("Shards", {}));
    return group.nodes.every(({ address }) => shards.includes(`"${address}"`));
  });
  return group;
}
