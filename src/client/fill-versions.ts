import { isMessage, type Message } from "@bufbuild/protobuf";
import {
  GetResponseSchema,
  PutResponseSchema,
  WatchLogResponseSchema,
} from "../gen/hedgerow/v1/hedgerow_pb.ts";

/**
 * Sets each missing `version` to the `id`, which is the version at nodes of earlier releases. In a condition, an empty
 * version would mean that the key must be absent.
 */
export function fillVersions(response: Message): void {
  for (const each of versionsIn(response)) each.version ||= each.id;
}

function versionsIn(response: Message): readonly { readonly id: string; version: string }[] {
  if (isMessage(response, PutResponseSchema)) return [response];
  if (isMessage(response, GetResponseSchema)) return response.entries;
  return isMessage(response, WatchLogResponseSchema) && response.entry ? [response.entry] : [];
}
