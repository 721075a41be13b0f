/** Each function breaks one rule in all simulated clients, until its result is disposed. */
import { spyOn } from "bun:test";
import type { DescMessage, DescMethod } from "@bufbuild/protobuf";
import { ItemStream } from "../../../src/client/transport/feed/item-stream.ts";
import * as resumed from "../../../src/client/transport/resumed-stream.ts";
import { HedgerowService } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";

type Watch = resumed.Resumable<DescMessage, DescMessage>;
type Request = ReturnType<Watch["request"]>;

const { watchLog, watchPrefix, subscribe } = HedgerowService.method;

/** Replaces the request of each stream of a method but the first. `right` creates the right request. */
function resumeWith(
  method: DescMethod,
  wrong: (right: () => Request, previous: Request) => Request,
): Disposable {
  const { resumedStream } = resumed;
  const broken = (...[calls, clock, watch, options]: Parameters<typeof resumedStream>) => {
    let previous: Request | null = null;
    const request = () => {
      previous = previous === null ? watch.request() : wrong(watch.request, previous);
      return previous;
    };
    const changed = watch.method === method ? { ...watch, request } : watch;
    return resumedStream(calls, clock, changed, options);
  };
  return spyOn(resumed, "resumedStream").mockImplementation(broken as typeof resumedStream);
}

/** The watch of a key continues with the next new version. */
export function resumeKeysAtNewest(): Disposable {
  return resumeWith(watchLog, (right) => ({ ...right(), fromId: undefined }));
}

/** The watch of a prefix keeps the first cursor that it has continued from. */
export function resumePrefixesAtOldCursor(): Disposable {
  return resumeWith(watchPrefix, (right, previous) => (previous.cursor ? previous : right()));
}

/** A subscription does not notice that its stream was replaced. */
export function dropGapsOfConfirmations(): Disposable {
  return resumeWith(subscribe, (_, previous) => previous);
}

/** At the client's limit an item loses its unread responses, but stays in its feed. */
export function dropWithoutRemoval(): Disposable {
  return spyOn(ItemStream.prototype, "dropUnread").mockImplementation(function (this: ItemStream) {
    while (this.oldestUnread !== undefined) void this.next();
  });
}
