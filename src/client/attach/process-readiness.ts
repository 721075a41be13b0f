import type { Logger } from "../../observe/logger.ts";

/** Knows whether the node has once served all work of an attached process, and logs the handlers that it does not serve. */
export class ProcessReadiness {
  #hasStreamed = false;
  #wasComplete = false;
  #unserved = "";

  constructor(private readonly logger: Logger) {}

  /** Stays true, so an outage does not take all pods out of their Service. */
  get isReady(): boolean {
    return this.#hasStreamed && this.#wasComplete;
  }

  onStreamOpened(): void {
    this.#hasStreamed = true;
  }

  /** `hasRoles`: whether the node supports each role that the process needs. */
  onRenewed(unserved: string, hasRoles: boolean): void {
    this.#wasComplete ||= unserved === "" && hasRoles;
    if (unserved === this.#unserved) return;
    this.#unserved = unserved;
    if (unserved === "") this.logger.info("all actors and keyStates are served now");
    else this.logger.error("some actors or keyStates are not served", { error: unserved });
  }
}
