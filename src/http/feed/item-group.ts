import type { HedgerowError } from "../../errors.ts";
import type { Scope } from "../access/scope.ts";
import type { ResponseSource } from "./response-queue.ts";

/** Items of one feed that get the same responses. */
export interface ItemGroup extends ResponseSource {
  readonly ids: Set<number>;
  /** `forbidden`, or null if the scope may read the group's responses. */
  refusalBy(scope: Scope): HedgerowError | null;
  /** Begins the watch or subscription. Throws the error with which the items end. */
  start(): void;
  /** Drops the unsent responses, and queues no more. It is cheap, so a feed closes all its groups at once. */
  close(): void;
  /** Ends the watch or subscription of a closed group. */
  release(): void;
}
