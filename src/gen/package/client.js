// src/errors.ts
import { Code } from "@connectrpc/connect";
var ERROR_CODES = {
  invalid_argument: { connect: Code.InvalidArgument, http: 400 },
  too_large: { connect: Code.ResourceExhausted, http: 413 },
  not_found: { connect: Code.NotFound, http: 404 },
  conflict: { connect: Code.AlreadyExists, http: 409 },
  no_leader: { connect: Code.Unavailable, http: 503 },
  not_leader: { connect: Code.FailedPrecondition, http: 503 },
  moved: { connect: Code.FailedPrecondition, http: 503 },
  fenced: { connect: Code.Aborted, http: 503 },
  unavailable: { connect: Code.Unavailable, http: 503 },
  timeout: { connect: Code.DeadlineExceeded, http: 504, mayHaveTakenEffect: true },
  canceled: { connect: Code.Canceled, http: 499 },
  outcome_unknown: { connect: Code.Unknown, http: 504, mayHaveTakenEffect: true },
  claim_lost: { connect: Code.Aborted, http: 409 },
  already_held: { connect: Code.AlreadyExists, http: 409 },
  taken: { connect: Code.ResourceExhausted, http: 409 },
  not_acquired: { connect: Code.DeadlineExceeded, http: 504 },
  other_limit: { connect: Code.FailedPrecondition, http: 409 },
  no_space: { connect: Code.ResourceExhausted, http: 507 },
  data_lost: { connect: Code.DataLoss, http: 500 },
  out_of_reach: { connect: Code.Aborted, http: 503 },
  expired: { connect: Code.OutOfRange, http: 410 },
  not_enough_nodes: { connect: Code.Unavailable, http: 503 },
  not_supported: { connect: Code.Unimplemented, http: 501 },
  no_handler: { connect: Code.Unimplemented, http: 501 },
  handler_failed: { connect: Code.Internal, http: 500 },
  overloaded: { connect: Code.ResourceExhausted, http: 503 },
  stopped: { connect: Code.Unavailable, http: 503 },
  other_cluster: { connect: Code.FailedPrecondition, http: 409 },
  wrong_cluster: { connect: Code.FailedPrecondition, http: 409 },
  store_failed: { connect: Code.Internal, http: 503 },
  unauthenticated: { connect: Code.Unauthenticated, http: 401 },
  forbidden: { connect: Code.PermissionDenied, http: 403 },
  internal: { connect: Code.Internal, http: 500 }
};

class HedgerowError extends Error {
  code;
  name = "HedgerowError";
  constructor(code, message, extras = {}) {
    super(message, extras.cause === undefined ? undefined : { cause: extras.cause });
    this.code = code;
    const { leader, retryDelayMs, current, key, lost } = extras;
    if (leader !== undefined)
      this.leader = leader;
    if (retryDelayMs !== undefined)
      this.retryDelayMs = retryDelayMs;
    if (current !== undefined)
      this.current = current;
    if (key !== undefined)
      this.key = key;
    if (lost !== undefined)
      this.lost = lost;
  }
  static is(error, ...codes) {
    return error instanceof HedgerowError && (codes.length === 0 || codes.includes(error.code));
  }
  static from(error) {
    if (error instanceof HedgerowError)
      return error;
    return new HedgerowError("internal", messageOf(error), { cause: error });
  }
}
function usageError(message) {
  return new HedgerowError("invalid_argument", message);
}
function isErrorCode(text) {
  return Object.hasOwn(ERROR_CODES, text);
}
function mayHaveTakenEffect(error) {
  return HedgerowError.is(error) && "mayHaveTakenEffect" in ERROR_CODES[error.code];
}
function messageOf(error) {
  return error instanceof Error ? error.message || error.name : String(error);
}
// src/gen/hedgerow/v1/hedgerow_pb.ts
import { fileDesc, messageDesc, serviceDesc } from "@bufbuild/protobuf/codegenv2";
import { file_google_protobuf_duration, file_google_protobuf_timestamp } from "@bufbuild/protobuf/wkt";
var file_hedgerow_v1_hedgerow = /* @__PURE__ */ fileDesc("ChpoZWRnZXJvdy92MS9oZWRnZXJvdy5wcm90bxILaGVkZ2Vyb3cudjEiJAoNU3RhdHVzUmVxdWVzdBITCgthc2tfbWVtYmVycxgBIAEoCCLqAQoOU3RhdHVzUmVzcG9uc2USDAoEbm9kZRgBIAEoCRIOCgZsZWFkZXIYAiABKAkSEQoJaXNfbGVhZGVyGAMgASgIEg0KBXRva2VuGAQgASgJEioKB21lbWJlcnMYBSADKAsyGS5oZWRnZXJvdy52MS5NZW1iZXJTdGF0dXMSKwoIc2V0dGluZ3MYBiABKAsyGS5oZWRnZXJvdy52MS5Ob2RlU2V0dGluZ3MSKwoHY2x1c3RlchgHIAEoCzIaLmhlZGdlcm93LnYxLkNsdXN0ZXJSZXBvcnQSEgoKbG9nX2Zvcm1hdBgIIAEoDSI3Cg1DbHVzdGVyUmVwb3J0EiYKBW5vZGVzGAEgAygLMhcuaGVkZ2Vyb3cudjEuTm9kZVJlcG9ydCKHAQoKTm9kZVJlcG9ydBIPCgdhZGRyZXNzGAEgASgJEi0KCWNvbmRpdGlvbhgCIAEoCzIaLmhlZGdlcm93LnYxLk5vZGVDb25kaXRpb24SDQoFZXJyb3IYAyABKAkSEgoKcmVhY2hlZF9ieRgEIAMoCRIWCg5jbG9ja19haGVhZF9tcxgFIAEoASKlAgoNTm9kZUNvbmRpdGlvbhIPCgdyZWxlYXNlGAEgASgJEg4KBmxlYWRlchgCIAEoCRIPCgdtZW1iZXJzGAMgAygJEg8KB3Byb2JsZW0YBCABKAkSOgoIc2V0dGluZ3MYBSADKAsyKC5oZWRnZXJvdy52MS5Ob2RlQ29uZGl0aW9uLlNldHRpbmdzRW50cnkSKgoGbGltaXRzGAYgASgLMhouaGVkZ2Vyb3cudjEuUHJvY2Vzc0xpbWl0cxITCgt3YWxsX21pY3JvcxgHIAEoARIjCgRyb2xlGAggASgLMhUuaGVkZ2Vyb3cudjEuTm9kZVJvbGUaLwoNU2V0dGluZ3NFbnRyeRILCgNrZXkYASABKAkSDQoFdmFsdWUYAiABKAk6AjgBIjQKCE5vZGVSb2xlEg8KB3Bhc3NpdmUYASABKAgSFwoPbGVhZGVyX2hhbmRsZXJzGAIgAygJIpQBCg1Qcm9jZXNzTGltaXRzEhoKEm1lbW9yeV9saW1pdF9ieXRlcxgBIAEoBBIUCgxtZW1vcnlfYnl0ZXMYAiABKAQSEgoKcHJvY2Vzc29ycxgDIAEoARIRCgl0aHJvdHRsZWQYBCABKAESFgoObWF4X29wZW5fZmlsZXMYBSABKA0SEgoKb3Blbl9maWxlcxgGIAEoDSKBAQoMTm9kZVNldHRpbmdzEg0KBXN0b3JlGAEgASgJEhIKCmxvY2tfdGFibGUYAiABKAkSEQoJbG9ja19uYW1lGAMgASgJEhEKCWxvZ190YWJsZRgEIAEoCRIoCgVsZWFzZRgFIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbiJzCgxNZW1iZXJTdGF0dXMSDwoHYWRkcmVzcxgBIAEoCRINCgVzdGF0ZRgCIAEoCRITCgtpbmNhcm5hdGlvbhgDIAEoBBIMCgRuYW1lGAQgASgJEg8KB3JlbGVhc2UYBSABKAkSDwoHcGFzc2l2ZRgGIAEoCCJEChNXYXRjaE1lbWJlcnNSZXF1ZXN0EhkKEXBhcnRpY2lwYW50c19vbmx5GAEgASgIEhIKCmhlYXJ0YmVhdHMYAiABKAgiQgoUV2F0Y2hNZW1iZXJzUmVzcG9uc2USKgoHbWVtYmVycxgBIAMoCzIZLmhlZGdlcm93LnYxLk1lbWJlclN0YXR1cyKoAQoKUHV0UmVxdWVzdBILCgNrZXkYASABKAkSDQoFdmFsdWUYAiABKAkSEQoJbm9fYXBwZW5kGAMgASgIEhQKDGRpcmVjdF93cml0ZRgEIAEoCBIKCgJpZBgFIAEoCRIXCgppZl92ZXJzaW9uGAYgASgJSACIAQESIQoFZmVuY2UYByABKAsyEi5oZWRnZXJvdy52MS5GZW5jZUINCgtfaWZfdmVyc2lvbiIkCgVGZW5jZRIMCgRuYW1lGAEgASgJEg0KBXRva2VuGAIgASgJIlkKC1B1dFJlc3BvbnNlEgoKAmlkGAEgASgJEi0KCXRpbWVzdGFtcBgCIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXASDwoHdmVyc2lvbhgDIAEoCSLMAQoPVHJhbnNhY3RSZXF1ZXN0Ei0KCmNvbmRpdGlvbnMYASADKAsyGS5oZWRnZXJvdy52MS5LZXlDb25kaXRpb24SIQoEcHV0cxgCIAMoCzITLmhlZGdlcm93LnYxLktleVB1dBIPCgdkZWxldGVzGAMgAygJEgoKAmlkGAQgASgJEiEKBWZlbmNlGAUgASgLMhIuaGVkZ2Vyb3cudjEuRmVuY2USFAoMZGlyZWN0X3dyaXRlGAYgASgIEhEKCW5vX2FwcGVuZBgHIAEoCCIsCgxLZXlDb25kaXRpb24SCwoDa2V5GAEgASgJEg8KB3ZlcnNpb24YAiABKAkiXwoGS2V5UHV0EgsKA2tleRgBIAEoCRINCgV2YWx1ZRgCIAEoCRImCgN0dGwYAyABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24SEQoJZXBoZW1lcmFsGAQgASgIIl4KEFRyYW5zYWN0UmVzcG9uc2USCgoCaWQYASABKAkSLQoJdGltZXN0YW1wGAIgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcBIPCgd2ZXJzaW9uGAMgASgJIpkBCg1EZWxldGVSZXF1ZXN0EgsKA2tleRgBIAEoCRIOCgZwcmVmaXgYAiABKAkSCgoCaWQYAyABKAkSFwoKaWZfdmVyc2lvbhgEIAEoCUgAiAEBEiEKBWZlbmNlGAUgASgLMhIuaGVkZ2Vyb3cudjEuRmVuY2USFAoMZGlyZWN0X3dyaXRlGAYgASgIQg0KC19pZl92ZXJzaW9uInoKDkRlbGV0ZVJlc3BvbnNlEgoKAmlkGAEgASgJEi0KCXRpbWVzdGFtcBgCIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXASDwoHdmVyc2lvbhgDIAEoCRISCgVjb3VudBgEIAEoDUgAiAEBQggKBl9jb3VudCKYAQoMUHVyZ2VSZXF1ZXN0EgsKA2tleRgBIAEoCRIOCgZwcmVmaXgYAiABKAkSCgoCaWQYAyABKAkSFwoKaWZfdmVyc2lvbhgEIAEoCUgAiAEBEiEKBWZlbmNlGAUgASgLMhIuaGVkZ2Vyb3cudjEuRmVuY2USFAoMZGlyZWN0X3dyaXRlGAYgASgIQg0KC19pZl92ZXJzaW9uInkKDVB1cmdlUmVzcG9uc2USCgoCaWQYASABKAkSLQoJdGltZXN0YW1wGAIgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcBIPCgd2ZXJzaW9uGAMgASgJEhIKBWNvdW50GAQgASgNSACIAQFCCAoGX2NvdW50IlAKCkdldFJlcXVlc3QSCwoDa2V5GAEgASgJEg0KBWxpbWl0GAIgASgDEhcKCnBhZ2VfdG9rZW4YAyABKAlIAIgBAUINCgtfcGFnZV90b2tlbiJkCgtHZXRSZXNwb25zZRIjCgdlbnRyaWVzGAEgAygLMhIuaGVkZ2Vyb3cudjEuRW50cnkSHAoPbmV4dF9wYWdlX3Rva2VuGAIgASgJSACIAQFCEgoQX25leHRfcGFnZV90b2tlbiLLAQoFRW50cnkSCwoDa2V5GAEgASgJEg0KBXZhbHVlGAIgASgJEi0KCXRpbWVzdGFtcBgDIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXASCgoCaWQYBCABKAkSDgoGbGVhZGVyGAUgASgJEg8KB3ZlcnNpb24YBiABKAkSDwoHZGVsZXRlZBgHIAEoCBImCgN0dGwYCCABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24SEQoJZXBoZW1lcmFsGAkgASgIIkAKC0xpc3RSZXF1ZXN0Eg4KBnByZWZpeBgBIAEoCRINCgVsaW1pdBgCIAEoDRISCgpwYWdlX3Rva2VuGAMgASgJIlwKDExpc3RSZXNwb25zZRIjCgdlbnRyaWVzGAEgAygLMhIuaGVkZ2Vyb3cudjEuRW50cnkSDgoGY3Vyc29yGAIgASgJEhcKD25leHRfcGFnZV90b2tlbhgDIAEoCSJACgtLZXlzUmVxdWVzdBIOCgZwcmVmaXgYASABKAkSDQoFbGltaXQYAiABKA0SEgoKcGFnZV90b2tlbhgDIAEoCSJLCgxLZXlzUmVzcG9uc2USIgoEa2V5cxgBIAMoCzIULmhlZGdlcm93LnYxLktleUluZm8SFwoPbmV4dF9wYWdlX3Rva2VuGAIgASgJIm4KB0tleUluZm8SCwoDa2V5GAEgASgJEioKBm9sZGVzdBgCIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXASKgoGbmV3ZXN0GAMgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcCIbCgtTZW5kUmVxdWVzdBIMCgRkYXRhGAEgASgMIhwKDFNlbmRSZXNwb25zZRIMCgRkYXRhGAEgASgMIhsKDE93bmVyUmVxdWVzdBILCgNrZXkYASABKAkicAoNT3duZXJSZXNwb25zZRINCgVvd25lchgBIAEoCRINCgVzaGFyZBgCIAEoDRIOCgZzaGFyZHMYAyABKA0SDAoEbG9jaxgEIAEoCRINCgV0b2tlbhgFIAEoCRIUCgxtYWdsZXZfb3duZXIYBiABKAkiLwoSU2VuZFRvT3duZXJSZXF1ZXN0EgsKA2tleRgBIAEoCRIMCgRkYXRhGAIgASgMIiMKE1NlbmRUb093bmVyUmVzcG9uc2USDAoEZGF0YRgBIAEoDCJJChBCcm9hZGNhc3RSZXF1ZXN0EgwKBGRhdGEYASABKAwSEQoJc2tpcF9zZWxmGAIgASgIEhQKDG9ubHlfc2VuZF90bxgDIAMoCSJNChFCcm9hZGNhc3RSZXNwb25zZRIMCgRub2RlGAEgASgJEg4KBGRhdGEYAiABKAxIABIPCgVlcnJvchgDIAEoCUgAQgkKB291dGNvbWUiYAoVU3RyZWFtVG9MZWFkZXJSZXF1ZXN0Eg4KBGRhdGEYASABKAxIABIvCgRvcGVuGAIgASgLMh8uaGVkZ2Vyb3cudjEuU3RyZWFtVG9MZWFkZXJPcGVuSABCBgoEcGFydCKGAQoSU3RyZWFtVG9MZWFkZXJPcGVuEj8KCG1ldGFkYXRhGAEgAygLMi0uaGVkZ2Vyb3cudjEuU3RyZWFtVG9MZWFkZXJPcGVuLk1ldGFkYXRhRW50cnkaLwoNTWV0YWRhdGFFbnRyeRILCgNrZXkYASABKAkSDQoFdmFsdWUYAiABKAk6AjgBIiYKFlN0cmVhbVRvTGVhZGVyUmVzcG9uc2USDAoEZGF0YRgBIAEoDCJiChZTdHJlYW1Ccm9hZGNhc3RSZXF1ZXN0Eg4KBGRhdGEYASABKAxIABIwCgRvcGVuGAIgASgLMiAuaGVkZ2Vyb3cudjEuU3RyZWFtQnJvYWRjYXN0T3BlbkgAQgYKBHBhcnQisQEKE1N0cmVhbUJyb2FkY2FzdE9wZW4SQAoIbWV0YWRhdGEYASADKAsyLi5oZWRnZXJvdy52MS5TdHJlYW1Ccm9hZGNhc3RPcGVuLk1ldGFkYXRhRW50cnkSEQoJc2tpcF9zZWxmGAIgASgIEhQKDG9ubHlfc2VuZF90bxgDIAMoCRovCg1NZXRhZGF0YUVudHJ5EgsKA2tleRgBIAEoCRINCgV2YWx1ZRgCIAEoCToCOAEicQoXU3RyZWFtQnJvYWRjYXN0UmVzcG9uc2USDAoEbm9kZRgBIAEoCRIOCgRkYXRhGAIgASgMSAASLQoHZmFpbHVyZRgDIAEoCzIaLmhlZGdlcm93LnYxLlN0cmVhbUZhaWx1cmVIAEIJCgdvdXRjb21lIi4KDVN0cmVhbUZhaWx1cmUSDAoEY29kZRgBIAEoCRIPCgdtZXNzYWdlGAIgASgJIlQKD1dhdGNoTG9nUmVxdWVzdBILCgNrZXkYASABKAkSFAoHZnJvbV9pZBgCIAEoCUgAiAEBEhIKCmhlYXJ0YmVhdHMYAyABKAhCCgoIX2Zyb21faWQiNQoQV2F0Y2hMb2dSZXNwb25zZRIhCgVlbnRyeRgBIAEoCzISLmhlZGdlcm93LnYxLkVudHJ5IkgKEldhdGNoUHJlZml4UmVxdWVzdBIOCgZwcmVmaXgYASABKAkSDgoGY3Vyc29yGAIgASgJEhIKCmhlYXJ0YmVhdHMYAyABKAgilwEKE1dhdGNoUHJlZml4UmVzcG9uc2USIwoHZW50cmllcxgBIAMoCzISLmhlZGdlcm93LnYxLkVudHJ5Eg4KBmN1cnNvchgCIAEoCRIOCgZzeW5jZWQYAyABKAgSDwoHcGFydGlhbBgEIAEoCBIqCgZvdXRhZ2UYBSABKAsyGi5oZWRnZXJvdy52MS5TdHJlYW1GYWlsdXJlIncKD0hvbGRMb2NrUmVxdWVzdBIMCgRuYW1lGAEgASgJEhAKCGxlYXNlX21zGAIgASgNEicKBHdhaXQYAyABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24SDAoEaG9sZBgEIAEoCRINCgVsYWJlbBgFIAEoCSJLChBIb2xkTG9ja1Jlc3BvbnNlEg0KBXRva2VuGAEgASgJEigKBWxlYXNlGAIgASgLMhkuZ29vZ2xlLnByb3RvYnVmLkR1cmF0aW9uInkKFEhvbGRTZW1hcGhvcmVSZXF1ZXN0EgwKBG5hbWUYASABKAkSDQoFbGltaXQYAiABKA0SDQoFb3duZXIYAyABKAkSJwoEd2FpdBgEIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbhIMCgRob2xkGAUgASgJIlAKFUhvbGRTZW1hcGhvcmVSZXNwb25zZRINCgVvd25lchgBIAEoCRIoCgVsZWFzZRgCIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbiIfCg9LZWVwSG9sZFJlcXVlc3QSDAoEaG9sZBgBIAEoCSI8ChBLZWVwSG9sZFJlc3BvbnNlEigKBWxlYXNlGAEgASgLMhkuZ29vZ2xlLnByb3RvYnVmLkR1cmF0aW9uIqYBChJBY3F1aXJlTG9ja1JlcXVlc3QSDAoEbmFtZRgBIAEoCRIQCghsZWFzZV9tcxgCIAEoDRInCgR3YWl0GAMgASgLMhkuZ29vZ2xlLnByb3RvYnVmLkR1cmF0aW9uEg0KBXRva2VuGAQgASgJEikKBndhaXRlZBgFIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbhINCgVsYWJlbBgGIAEoCSJOChNBY3F1aXJlTG9ja1Jlc3BvbnNlEg0KBXRva2VuGAEgASgJEigKBWxlYXNlGAIgASgLMhkuZ29vZ2xlLnByb3RvYnVmLkR1cmF0aW9uIjEKElJlbGVhc2VMb2NrUmVxdWVzdBIMCgRuYW1lGAEgASgJEg0KBXRva2VuGAIgASgJIicKE1JlbGVhc2VMb2NrUmVzcG9uc2USEAoIcmVsZWFzZWQYASABKAgipwEKF0FjcXVpcmVTZW1hcGhvcmVSZXF1ZXN0EgwKBG5hbWUYASABKAkSDQoFbGltaXQYAiABKA0SDQoFb3duZXIYAyABKAkSJwoEd2FpdBgEIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbhIMCgRob2xkGAUgASgJEikKBndhaXRlZBgGIAEoCzIZLmdvb2dsZS5wcm90b2J1Zi5EdXJhdGlvbiJTChhBY3F1aXJlU2VtYXBob3JlUmVzcG9uc2USDQoFb3duZXIYASABKAkSKAoFbGVhc2UYAiABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24iNgoXUmVsZWFzZVNlbWFwaG9yZVJlcXVlc3QSDAoEbmFtZRgBIAEoCRINCgVvd25lchgCIAEoCSIsChhSZWxlYXNlU2VtYXBob3JlUmVzcG9uc2USEAoIcmVsZWFzZWQYASABKAgiHQoNQ2xhaW1zUmVxdWVzdBIMCgRuYW1lGAEgASgJIqgBCg5DbGFpbXNSZXNwb25zZRItCgpsZWFzZV9sZWZ0GAEgASgLMhkuZ29vZ2xlLnByb3RvYnVmLkR1cmF0aW9uEicKBWxvY2tzGAIgAygLMhguaGVkZ2Vyb3cudjEuQ2xhaW1TdGF0dXMSLAoKc2VtYXBob3JlcxgDIAMoCzIYLmhlZGdlcm93LnYxLkNsYWltU3RhdHVzEhAKCGxlZnRfb3V0GAQgASgNItcBCgtDbGFpbVN0YXR1cxIMCgRuYW1lGAEgASgJEg0KBWxpbWl0GAIgASgNEiYKB2hvbGRlcnMYAyADKAsyFS5oZWRnZXJvdy52MS5DbGFpbWFudBIMCgRoZWxkGAQgASgNEiYKB3dhaXRlcnMYBSADKAsyFS5oZWRnZXJvdy52MS5DbGFpbWFudBIPCgd3YWl0aW5nGAYgASgNEg0KBXRva2VuGAcgASgJEi0KCmxlYXNlX2xlZnQYCCABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24inQEKCENsYWltYW50EgwKBG5vZGUYASABKAkSDQoFb3duZXIYAiABKAkSKQoGd2FpdGVkGAMgASgLMhkuZ29vZ2xlLnByb3RvYnVmLkR1cmF0aW9uEg0KBWxhYmVsGAQgASgJEikKBXNpbmNlGAUgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcBIPCgdyZXZva2VkGAYgASgIIjAKEVJldm9rZUxvY2tSZXF1ZXN0EgwKBG5hbWUYASABKAkSDQoFdG9rZW4YAiABKAkiZwoSUmV2b2tlTG9ja1Jlc3BvbnNlEiUKBmhvbGRlchgBIAEoCzIVLmhlZGdlcm93LnYxLkNsYWltYW50EioKB2ZyZWVfaW4YAiABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24iMgoTUmV2b2tlUGVybWl0UmVxdWVzdBIMCgRuYW1lGAEgASgJEg0KBW93bmVyGAIgASgJImkKFFJldm9rZVBlcm1pdFJlc3BvbnNlEiUKBmhvbGRlchgBIAEoCzIVLmhlZGdlcm93LnYxLkNsYWltYW50EioKB2ZyZWVfaW4YAiABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24iLAoPU3RlcERvd25SZXF1ZXN0EgoKAnRvGAEgASgJEg0KBXRva2VuGAIgASgJIkEKEFN0ZXBEb3duUmVzcG9uc2USDgoGZm9ybWVyGAEgASgJEg4KBmxlYWRlchgCIAEoCRINCgV0b2tlbhgDIAEoCSIPCg1TaGFyZHNSZXF1ZXN0IkkKDlNoYXJkc1Jlc3BvbnNlEg4KBnNoYXJkcxgBIAEoDRInCgZvd25lcnMYAiADKAsyFy5oZWRnZXJvdy52MS5TaGFyZE93bmVyIi0KClNoYXJkT3duZXISDwoHYWRkcmVzcxgBIAEoCRIOCgZzaGFyZHMYAiADKA0iEgoQU2NoZWR1bGVzUmVxdWVzdCJDChFTY2hlZHVsZXNSZXNwb25zZRIuCglzY2hlZHVsZXMYASADKAsyGy5oZWRnZXJvdy52MS5TY2hlZHVsZVN0YXR1cyLYAQoOU2NoZWR1bGVTdGF0dXMSDAoEbmFtZRgBIAEoCRIMCgRjcm9uGAIgASgJEhEKCXRpbWVfem9uZRgDIAEoCRIoCgRuZXh0GAQgASgLMhouZ29vZ2xlLnByb3RvYnVmLlRpbWVzdGFtcBIwCgxsYXN0X3N1Y2Nlc3MYBSABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wEiQKBHJ1bnMYBiADKAsyFi5oZWRnZXJvdy52MS5SdW5TdGF0dXMSFQoNbGVnYWN5X2hvbGRlchgHIAEoCSLaAQoJUnVuU3RhdHVzEigKBHRpbWUYASABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wEg8KB2F0dGVtcHQYAiABKA0SDAoEbm9kZRgDIAEoCRIpCgViZWdhbhgEIAEoCzIaLmdvb2dsZS5wcm90b2J1Zi5UaW1lc3RhbXASKQoFZW5kZWQYBSABKAsyGi5nb29nbGUucHJvdG9idWYuVGltZXN0YW1wEg8KB291dGNvbWUYBiABKAkSDQoFZXJyb3IYByABKAkSDgoGbWFudWFsGAggASgIIiMKE1NjaGVkdWxlUnVuc1JlcXVlc3QSDAoEbmFtZRgBIAEoCSI8ChRTY2hlZHVsZVJ1bnNSZXNwb25zZRIkCgRydW5zGAEgAygLMhYuaGVkZ2Vyb3cudjEuUnVuU3RhdHVzIiIKElJ1blNjaGVkdWxlUmVxdWVzdBIMCgRuYW1lGAEgASgJIjoKE1J1blNjaGVkdWxlUmVzcG9uc2USIwoDcnVuGAEgASgLMhYuaGVkZ2Vyb3cudjEuUnVuU3RhdHVzIiUKFURlbGV0ZVNjaGVkdWxlUmVxdWVzdBIMCgRuYW1lGAEgASgJIhgKFkRlbGV0ZVNjaGVkdWxlUmVzcG9uc2UigAIKEUFjcXVpcmVSdW5SZXF1ZXN0EgwKBG5hbWUYASABKAkSDAoEY3JvbhgCIAEoCRIRCgl0aW1lX3pvbmUYAyABKAkSEAoIYXR0ZW1wdHMYBCABKA0SDwoHcmV0cmllcxgFIAEoDRIqCgd0aW1lb3V0GAYgASgLMhkuZ29vZ2xlLnByb3RvYnVmLkR1cmF0aW9uEhUKCGNhdGNoX3VwGAcgASgISACIAQESDgoGd29ya2VyGAggASgJEicKBHdhaXQYCSABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24SEAoIZGVjbGFyZWQYCiABKAhCCwoJX2NhdGNoX3VwIqgBChJBY3F1aXJlUnVuUmVzcG9uc2USIwoDcnVuGAEgASgLMhYuaGVkZ2Vyb3cudjEuUnVuU3RhdHVzEgwKBGxvY2sYAiABKAkSDQoFdG9rZW4YAyABKAkSKAoFbGVhc2UYBCABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24SEAoIZGVjbGFyZWQYBSABKAgSFAoMb3ZlcnJ1bGVkX2J5GAYgASgJIi4KD1JlbmV3UnVuUmVxdWVzdBIMCgRuYW1lGAEgASgJEg0KBXRva2VuGAIgASgJIk8KEFJlbmV3UnVuUmVzcG9uc2USKAoFbGVhc2UYASABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb24SEQoJdGltZWRfb3V0GAIgASgIIk8KEEZpbmlzaFJ1blJlcXVlc3QSDAoEbmFtZRgBIAEoCRINCgV0b2tlbhgCIAEoCRIPCgdvdXRjb21lGAMgASgJEg0KBWVycm9yGAQgASgJIjgKEUZpbmlzaFJ1blJlc3BvbnNlEiMKA3J1bhgBIAEoCzIWLmhlZGdlcm93LnYxLlJ1blN0YXR1cyJcChFTcGlsbFdyaXRlUmVxdWVzdBIMCgRuYW1lGAEgASgJEigKBmxpbWl0cxgCIAEoCzIYLmhlZGdlcm93LnYxLlNwaWxsTGltaXRzEg8KB3JlY29yZHMYAyADKAwijAEKC1NwaWxsTGltaXRzEhkKDG1lbW9yeV9ieXRlcxgBIAEoBEgAiAEBEhcKCmRpc2tfYnl0ZXMYAiABKARIAYgBARIpCgZleHBpcnkYAyABKAsyGS5nb29nbGUucHJvdG9idWYuRHVyYXRpb25CDwoNX21lbW9yeV9ieXRlc0INCgtfZGlza19ieXRlcyJfChJTcGlsbFdyaXRlUmVzcG9uc2USDwoHcmVjb3JkcxgBIAEoBBInCgVzdG9yZRgCIAEoCzIYLmhlZGdlcm93LnYxLlNwaWxsU3RhdHVzEg8KB2NyZWF0ZWQYAyABKAgi0wIKC1NwaWxsU3RhdHVzEg8KB3JlY29yZHMYASABKAQSDQoFYnl0ZXMYAiABKAQSLAoMbG9jYWxfbWVtb3J5GAMgASgLMhYuaGVkZ2Vyb3cudjEuU3BpbGxUaWVyEioKCmxvY2FsX2Rpc2sYBCABKAsyFi5oZWRnZXJvdy52MS5TcGlsbFRpZXISLQoNcmVtb3RlX21lbW9yeRgFIAEoCzIWLmhlZGdlcm93LnYxLlNwaWxsVGllchIrCgtyZW1vdGVfZGlzaxgGIAEoCzIWLmhlZGdlcm93LnYxLlNwaWxsVGllchIMCgRuYW1lGAcgASgJEigKBmxpbWl0cxgIIAEoCzIYLmhlZGdlcm93LnYxLlNwaWxsTGltaXRzEhIKCnJlZmVyZW5jZXMYCSABKA0SDAoEbG9zdBgKIAEoBBIUCgxvdXRfb2ZfcmVhY2gYCyABKAQiKwoJU3BpbGxUaWVyEg8KB3JlY29yZHMYASABKAQSDQoFYnl0ZXMYAiABKAQiLgoQU3BpbGxSZWFkUmVxdWVzdBIMCgRuYW1lGAEgASgJEgwKBGZyb20YAiABKAQiMwoRU3BpbGxSZWFkUmVzcG9uc2USDQoFZmlyc3QYASABKAQSDwoHcmVjb3JkcxgCIAMoDCIhChFTcGlsbENsb3NlUmVxdWVzdBIMCgRuYW1lGAEgASgJIhQKElNwaWxsQ2xvc2VSZXNwb25zZSIhChFTcGlsbFN0YXRzUmVxdWVzdBIMCgRuYW1lGAEgASgJIj4KElNwaWxsU3RhdHNSZXNwb25zZRIoCgZzdG9yZXMYASADKAsyGC5oZWRnZXJvdy52MS5TcGlsbFN0YXR1cyK7AQoLRXJyb3JEZXRhaWwSDAoEY29kZRgBIAEoCRIOCgZsZWFkZXIYAiABKAkSDQoFdG9rZW4YAyABKAQSFgoOcmV0cnlfZGVsYXlfbXMYBCABKA0SEAoIcmVsZWFzZWQYBSABKAgSFAoHY3VycmVudBgGIAEoCUgAiAEBEiYKBGxvc3QYByABKAsyGC5oZWRnZXJvdy52MS5Mb3N0UmVjb3JkcxILCgNrZXkYCCABKAlCCgoIX2N1cnJlbnQiJwoLTG9zdFJlY29yZHMSDAoEZnJvbRgBIAEoBBIKCgJ0bxgCIAEoBDKYGAoPSGVkZ2Vyb3dTZXJ2aWNlEkEKBlN0YXR1cxIaLmhlZGdlcm93LnYxLlN0YXR1c1JlcXVlc3QaGy5oZWRnZXJvdy52MS5TdGF0dXNSZXNwb25zZRI4CgNQdXQSFy5oZWRnZXJvdy52MS5QdXRSZXF1ZXN0GhguaGVkZ2Vyb3cudjEuUHV0UmVzcG9uc2USRwoIVHJhbnNhY3QSHC5oZWRnZXJvdy52MS5UcmFuc2FjdFJlcXVlc3QaHS5oZWRnZXJvdy52MS5UcmFuc2FjdFJlc3BvbnNlEkEKBkRlbGV0ZRIaLmhlZGdlcm93LnYxLkRlbGV0ZVJlcXVlc3QaGy5oZWRnZXJvdy52MS5EZWxldGVSZXNwb25zZRI+CgVQdXJnZRIZLmhlZGdlcm93LnYxLlB1cmdlUmVxdWVzdBoaLmhlZGdlcm93LnYxLlB1cmdlUmVzcG9uc2USOAoDR2V0EhcuaGVkZ2Vyb3cudjEuR2V0UmVxdWVzdBoYLmhlZGdlcm93LnYxLkdldFJlc3BvbnNlEjsKBEtleXMSGC5oZWRnZXJvdy52MS5LZXlzUmVxdWVzdBoZLmhlZGdlcm93LnYxLktleXNSZXNwb25zZRI7CgRMaXN0EhguaGVkZ2Vyb3cudjEuTGlzdFJlcXVlc3QaGS5oZWRnZXJvdy52MS5MaXN0UmVzcG9uc2USOwoEU2VuZBIYLmhlZGdlcm93LnYxLlNlbmRSZXF1ZXN0GhkuaGVkZ2Vyb3cudjEuU2VuZFJlc3BvbnNlEj4KBU93bmVyEhkuaGVkZ2Vyb3cudjEuT3duZXJSZXF1ZXN0GhouaGVkZ2Vyb3cudjEuT3duZXJSZXNwb25zZRJQCgtTZW5kVG9Pd25lchIfLmhlZGdlcm93LnYxLlNlbmRUb093bmVyUmVxdWVzdBogLmhlZGdlcm93LnYxLlNlbmRUb093bmVyUmVzcG9uc2USTAoJQnJvYWRjYXN0Eh0uaGVkZ2Vyb3cudjEuQnJvYWRjYXN0UmVxdWVzdBoeLmhlZGdlcm93LnYxLkJyb2FkY2FzdFJlc3BvbnNlMAESXQoOU3RyZWFtVG9MZWFkZXISIi5oZWRnZXJvdy52MS5TdHJlYW1Ub0xlYWRlclJlcXVlc3QaIy5oZWRnZXJvdy52MS5TdHJlYW1Ub0xlYWRlclJlc3BvbnNlKAEwARJgCg9TdHJlYW1Ccm9hZGNhc3QSIy5oZWRnZXJvdy52MS5TdHJlYW1Ccm9hZGNhc3RSZXF1ZXN0GiQuaGVkZ2Vyb3cudjEuU3RyZWFtQnJvYWRjYXN0UmVzcG9uc2UoATABElUKDFdhdGNoTWVtYmVycxIgLmhlZGdlcm93LnYxLldhdGNoTWVtYmVyc1JlcXVlc3QaIS5oZWRnZXJvdy52MS5XYXRjaE1lbWJlcnNSZXNwb25zZTABEkkKCFdhdGNoTG9nEhwuaGVkZ2Vyb3cudjEuV2F0Y2hMb2dSZXF1ZXN0Gh0uaGVkZ2Vyb3cudjEuV2F0Y2hMb2dSZXNwb25zZTABElIKC1dhdGNoUHJlZml4Eh8uaGVkZ2Vyb3cudjEuV2F0Y2hQcmVmaXhSZXF1ZXN0GiAuaGVkZ2Vyb3cudjEuV2F0Y2hQcmVmaXhSZXNwb25zZTABEkkKCEhvbGRMb2NrEhwuaGVkZ2Vyb3cudjEuSG9sZExvY2tSZXF1ZXN0Gh0uaGVkZ2Vyb3cudjEuSG9sZExvY2tSZXNwb25zZTABElgKDUhvbGRTZW1hcGhvcmUSIS5oZWRnZXJvdy52MS5Ib2xkU2VtYXBob3JlUmVxdWVzdBoiLmhlZGdlcm93LnYxLkhvbGRTZW1hcGhvcmVSZXNwb25zZTABEkcKCEtlZXBIb2xkEhwuaGVkZ2Vyb3cudjEuS2VlcEhvbGRSZXF1ZXN0Gh0uaGVkZ2Vyb3cudjEuS2VlcEhvbGRSZXNwb25zZRJQCgtBY3F1aXJlTG9jaxIfLmhlZGdlcm93LnYxLkFjcXVpcmVMb2NrUmVxdWVzdBogLmhlZGdlcm93LnYxLkFjcXVpcmVMb2NrUmVzcG9uc2USUAoLUmVsZWFzZUxvY2sSHy5oZWRnZXJvdy52MS5SZWxlYXNlTG9ja1JlcXVlc3QaIC5oZWRnZXJvdy52MS5SZWxlYXNlTG9ja1Jlc3BvbnNlEl8KEEFjcXVpcmVTZW1hcGhvcmUSJC5oZWRnZXJvdy52MS5BY3F1aXJlU2VtYXBob3JlUmVxdWVzdBolLmhlZGdlcm93LnYxLkFjcXVpcmVTZW1hcGhvcmVSZXNwb25zZRJfChBSZWxlYXNlU2VtYXBob3JlEiQuaGVkZ2Vyb3cudjEuUmVsZWFzZVNlbWFwaG9yZVJlcXVlc3QaJS5oZWRnZXJvdy52MS5SZWxlYXNlU2VtYXBob3JlUmVzcG9uc2USQQoGQ2xhaW1zEhouaGVkZ2Vyb3cudjEuQ2xhaW1zUmVxdWVzdBobLmhlZGdlcm93LnYxLkNsYWltc1Jlc3BvbnNlEk0KClJldm9rZUxvY2sSHi5oZWRnZXJvdy52MS5SZXZva2VMb2NrUmVxdWVzdBofLmhlZGdlcm93LnYxLlJldm9rZUxvY2tSZXNwb25zZRJTCgxSZXZva2VQZXJtaXQSIC5oZWRnZXJvdy52MS5SZXZva2VQZXJtaXRSZXF1ZXN0GiEuaGVkZ2Vyb3cudjEuUmV2b2tlUGVybWl0UmVzcG9uc2USRwoIU3RlcERvd24SHC5oZWRnZXJvdy52MS5TdGVwRG93blJlcXVlc3QaHS5oZWRnZXJvdy52MS5TdGVwRG93blJlc3BvbnNlEkEKBlNoYXJkcxIaLmhlZGdlcm93LnYxLlNoYXJkc1JlcXVlc3QaGy5oZWRnZXJvdy52MS5TaGFyZHNSZXNwb25zZRJKCglTY2hlZHVsZXMSHS5oZWRnZXJvdy52MS5TY2hlZHVsZXNSZXF1ZXN0Gh4uaGVkZ2Vyb3cudjEuU2NoZWR1bGVzUmVzcG9uc2USUwoMU2NoZWR1bGVSdW5zEiAuaGVkZ2Vyb3cudjEuU2NoZWR1bGVSdW5zUmVxdWVzdBohLmhlZGdlcm93LnYxLlNjaGVkdWxlUnVuc1Jlc3BvbnNlElAKC1J1blNjaGVkdWxlEh8uaGVkZ2Vyb3cudjEuUnVuU2NoZWR1bGVSZXF1ZXN0GiAuaGVkZ2Vyb3cudjEuUnVuU2NoZWR1bGVSZXNwb25zZRJZCg5EZWxldGVTY2hlZHVsZRIiLmhlZGdlcm93LnYxLkRlbGV0ZVNjaGVkdWxlUmVxdWVzdBojLmhlZGdlcm93LnYxLkRlbGV0ZVNjaGVkdWxlUmVzcG9uc2USTQoKQWNxdWlyZVJ1bhIeLmhlZGdlcm93LnYxLkFjcXVpcmVSdW5SZXF1ZXN0Gh8uaGVkZ2Vyb3cudjEuQWNxdWlyZVJ1blJlc3BvbnNlEkcKCFJlbmV3UnVuEhwuaGVkZ2Vyb3cudjEuUmVuZXdSdW5SZXF1ZXN0Gh0uaGVkZ2Vyb3cudjEuUmVuZXdSdW5SZXNwb25zZRJKCglGaW5pc2hSdW4SHS5oZWRnZXJvdy52MS5GaW5pc2hSdW5SZXF1ZXN0Gh4uaGVkZ2Vyb3cudjEuRmluaXNoUnVuUmVzcG9uc2USTwoKU3BpbGxXcml0ZRIeLmhlZGdlcm93LnYxLlNwaWxsV3JpdGVSZXF1ZXN0Gh8uaGVkZ2Vyb3cudjEuU3BpbGxXcml0ZVJlc3BvbnNlKAESTAoJU3BpbGxSZWFkEh0uaGVkZ2Vyb3cudjEuU3BpbGxSZWFkUmVxdWVzdBoeLmhlZGdlcm93LnYxLlNwaWxsUmVhZFJlc3BvbnNlMAESTQoKU3BpbGxDbG9zZRIeLmhlZGdlcm93LnYxLlNwaWxsQ2xvc2VSZXF1ZXN0Gh8uaGVkZ2Vyb3cudjEuU3BpbGxDbG9zZVJlc3BvbnNlEk0KClNwaWxsU3RhdHMSHi5oZWRnZXJvdy52MS5TcGlsbFN0YXRzUmVxdWVzdBofLmhlZGdlcm93LnYxLlNwaWxsU3RhdHNSZXNwb25zZWIGcHJvdG8z", [file_google_protobuf_duration, file_google_protobuf_timestamp]);
var StatusRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 0);
var StatusResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 1);
var ClusterReportSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 2);
var NodeReportSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 3);
var NodeConditionSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 4);
var NodeRoleSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 5);
var ProcessLimitsSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 6);
var NodeSettingsSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 7);
var MemberStatusSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 8);
var WatchMembersRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 9);
var WatchMembersResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 10);
var PutRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 11);
var FenceSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 12);
var PutResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 13);
var TransactRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 14);
var KeyConditionSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 15);
var KeyPutSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 16);
var TransactResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 17);
var DeleteRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 18);
var DeleteResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 19);
var PurgeRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 20);
var PurgeResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 21);
var GetRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 22);
var GetResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 23);
var EntrySchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 24);
var ListRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 25);
var ListResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 26);
var KeysRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 27);
var KeysResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 28);
var KeyInfoSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 29);
var SendRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 30);
var SendResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 31);
var OwnerRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 32);
var OwnerResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 33);
var SendToOwnerRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 34);
var SendToOwnerResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 35);
var BroadcastRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 36);
var BroadcastResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 37);
var StreamToLeaderRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 38);
var StreamToLeaderOpenSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 39);
var StreamToLeaderResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 40);
var StreamBroadcastRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 41);
var StreamBroadcastOpenSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 42);
var StreamBroadcastResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 43);
var StreamFailureSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 44);
var WatchLogRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 45);
var WatchLogResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 46);
var WatchPrefixRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 47);
var WatchPrefixResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 48);
var HoldLockRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 49);
var HoldLockResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 50);
var HoldSemaphoreRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 51);
var HoldSemaphoreResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 52);
var KeepHoldRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 53);
var KeepHoldResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 54);
var AcquireLockRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 55);
var AcquireLockResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 56);
var ReleaseLockRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 57);
var ReleaseLockResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 58);
var AcquireSemaphoreRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 59);
var AcquireSemaphoreResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 60);
var ReleaseSemaphoreRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 61);
var ReleaseSemaphoreResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 62);
var ClaimsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 63);
var ClaimsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 64);
var ClaimStatusSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 65);
var ClaimantSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 66);
var RevokeLockRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 67);
var RevokeLockResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 68);
var RevokePermitRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 69);
var RevokePermitResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 70);
var StepDownRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 71);
var StepDownResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 72);
var ShardsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 73);
var ShardsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 74);
var ShardOwnerSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 75);
var SchedulesRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 76);
var SchedulesResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 77);
var ScheduleStatusSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 78);
var RunStatusSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 79);
var ScheduleRunsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 80);
var ScheduleRunsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 81);
var RunScheduleRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 82);
var RunScheduleResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 83);
var DeleteScheduleRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 84);
var DeleteScheduleResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 85);
var AcquireRunRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 86);
var AcquireRunResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 87);
var RenewRunRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 88);
var RenewRunResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 89);
var FinishRunRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 90);
var FinishRunResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 91);
var SpillWriteRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 92);
var SpillLimitsSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 93);
var SpillWriteResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 94);
var SpillStatusSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 95);
var SpillTierSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 96);
var SpillReadRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 97);
var SpillReadResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 98);
var SpillCloseRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 99);
var SpillCloseResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 100);
var SpillStatsRequestSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 101);
var SpillStatsResponseSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 102);
var ErrorDetailSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 103);
var LostRecordsSchema = /* @__PURE__ */ messageDesc(file_hedgerow_v1_hedgerow, 104);
var HedgerowService = /* @__PURE__ */ serviceDesc(file_hedgerow_v1_hedgerow, 0);
// src/client/client.ts
import { makeAnyClient } from "@connectrpc/connect";

// src/observe/format.ts
function withFields(message, fields) {
  const head = oneLine(message);
  const texts = Object.entries(fields).filter(([, value]) => value !== undefined).map(([name, value]) => `${name}=${quoted(String(value))}`);
  return texts.length === 0 ? head : `${head}  ${texts.join(" ")}`;
}
var OWN_NAMES = new Set(["time", "level", "severity", "message"]);
function quoted(text) {
  return text === "" || /[\s"=]/.test(text) || hasControl(text) ? oneLine(JSON.stringify(text)) : text;
}
function oneLine(text) {
  return hasControl(text) ? text.replace(CONTROL, escapeCharacter) : text;
}
var CONTROL = /[\p{Cc}\u00ad\u061c\u180e\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff]/gu;
function hasControl(text) {
  return text.search(CONTROL) !== -1;
}
function escapeCharacter(character) {
  if (character === `
`)
    return "\\n";
  if (character === "\t")
    return "\\t";
  if (character === "\r")
    return "\\r";
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}
var stderrLogger = {
  debug() {},
  info() {},
  warn: (message, fields = {}) => console.warn(`hedgerow: ${withFields(message, fields)}`),
  error: (message, fields = {}) => console.error(`hedgerow: ${withFields(message, fields)}`)
};

// src/runtime/runtime.ts
function backoffMs(random, attempt, baseMs, maxMs) {
  const full = Math.min(maxMs, baseMs * 2 ** Math.min(attempt, 30));
  return full * (1 - random.next() / 2);
}
var CROCKFORD = new TextEncoder().encode("0123456789ABCDEFGHJKMNPQRSTVWXYZ");
var TIME_END = 10;
var SEQUENCE_END = 14;
var characters = new Uint8Array(26);
var text = new TextDecoder;
var lastWallMs = -1;
function ulid(wallMs, sequence, random5Bits) {
  if (wallMs !== lastWallMs) {
    lastWallMs = wallMs;
    encodeNumber(wallMs, 0, TIME_END);
  }
  encodeNumber(sequence, TIME_END, SEQUENCE_END);
  for (let i = SEQUENCE_END;i < characters.length; i++) {
    characters[i] = CROCKFORD[random5Bits() & 31];
  }
  return text.decode(characters);
}
function encodeNumber(value, start, end) {
  for (let rest = value, i = end;i-- > start; rest = Math.floor(rest / 32)) {
    characters[i] = CROCKFORD[rest % 32];
  }
}

// src/runtime/web.ts
var clock = {
  now: () => performance.now(),
  wallMicros: () => Date.now() * 1000,
  schedule(ms, run) {
    const timer = setTimeout(run, Math.min(Math.max(0, ms), 2 ** 31 - 1));
    return { cancel: () => clearTimeout(timer) };
  },
  bootId: ""
};
function webRandom() {
  const pool = new Uint8Array(4096);
  let used = pool.length;
  const nextByte = () => {
    if (used === pool.length) {
      crypto.getRandomValues(pool);
      used = 0;
    }
    return pool[used++];
  };
  let lastWallMs = -1;
  let sequence = 0;
  const id = () => {
    const wallMs = Date.now();
    if (wallMs === lastWallMs)
      sequence++;
    else
      sequence = nextByte() << 11 | nextByte() << 3 | nextByte() & 7;
    lastWallMs = wallMs;
    return ulid(wallMs, sequence, nextByte);
  };
  return { next: Math.random, id };
}
function webRuntime() {
  return { clock, random: webRandom() };
}

// src/client/calls.ts
import {
  create as create3,
  isMessage as isMessage2
} from "@bufbuild/protobuf";
import { durationMs } from "@bufbuild/protobuf/wkt";
import { createClient } from "@connectrpc/connect";

// src/rpc/acknowledgement.ts
var FIELDS = {
  "hedgerow.v1.AppendResponse": "timestamp",
  "hedgerow.v1.AcquirePermitResponse": "outcome",
  "hedgerow.v1.PutResponse": "timestamp",
  "hedgerow.v1.TransactResponse": "timestamp",
  "hedgerow.v1.ListResponse": "cursor",
  "hedgerow.v1.AcquireSemaphoreResponse": "owner",
  "hedgerow.v1.StatusResponse": "node"
};
function checkAcknowledgement(reply) {
  const field = FIELDS[reply.$typeName];
  if (field === undefined || reply[field])
    return reply;
  throw new HedgerowError("outcome_unknown", `the reply has no ${field}, so no Hedgerow node sent it: check the address`);
}

// src/observe/trace-context.ts
var storage = null;
function inPresentTrace(run) {
  return storage === null ? run : storage.bind(run);
}

// src/runtime/abort.ts
var followers = new WeakMap;
function onAbort(signal, run) {
  let runs = followers.get(signal);
  if (runs === undefined) {
    const shared = new Set;
    runs = shared;
    followers.set(signal, shared);
    const abort = () => {
      for (const each of shared) {
        shared.delete(each);
        each();
      }
    };
    signal.addEventListener("abort", abort, { once: true });
  }
  runs.add(run);
  return () => void runs.delete(run);
}

// src/flow/deadlines.ts
var SCAN_AHEAD_MS = 5;
var EXPIRED_PER_TURN = 100;

class Deadlines {
  clock;
  #entries = new Set;
  #soon = [];
  #scanAt = Number.POSITIVE_INFINITY;
  #timer = null;
  #firesAt = Number.POSITIVE_INFINITY;
  constructor(clock) {
    this.clock = clock;
  }
  add(entry) {
    this.#entries.add(entry);
    if (entry.deadline < this.#scanAt)
      this.#scanAt = entry.deadline;
    if (entry.deadline < this.#firesAt)
      this.#arm(entry.deadline);
  }
  delete(entry) {
    if (this.#entries.delete(entry) && this.#entries.size === 0)
      this.#clear();
  }
  get open() {
    return this.#entries;
  }
  #arm(at) {
    this.#timer?.cancel();
    this.#firesAt = at;
    this.#timer = this.clock.schedule(at - this.clock.now(), () => this.#fire());
  }
  #disarm() {
    this.#timer?.cancel();
    this.#timer = null;
    this.#firesAt = Number.POSITIVE_INFINITY;
  }
  #clear() {
    this.#disarm();
    if (this.#soon.length > 0)
      this.#soon = [];
    this.#scanAt = Number.POSITIVE_INFINITY;
  }
  #fire() {
    this.#disarm();
    const now = this.clock.now();
    if (this.#scanAt <= now && this.#soonestAt > now)
      this.#scan(now + SCAN_AHEAD_MS);
    const due = [];
    while (this.#soonestAt <= now && due.length < EXPIRED_PER_TURN) {
      const entry = this.#soon.pop();
      if (this.#entries.delete(entry))
        due.push(entry);
    }
    const next = Math.min(this.#soonestAt, this.#scanAt);
    if (this.#entries.size === 0)
      this.#clear();
    else if (next < Number.POSITIVE_INFINITY)
      this.#arm(Math.max(now, next));
    for (const entry of due)
      entry.expire();
  }
  get #soonestAt() {
    return this.#soon.at(-1)?.deadline ?? Number.POSITIVE_INFINITY;
  }
  #scan(until) {
    const soon = [];
    let scanAt = Number.POSITIVE_INFINITY;
    for (const entry of this.#entries) {
      if (entry.deadline <= until)
        soon.push(entry);
      else if (entry.deadline < scanAt)
        scanAt = entry.deadline;
    }
    this.#soon = soon.sort((a, b) => a.deadline - b.deadline).reverse();
    this.#scanAt = scanAt;
  }
}

// src/flow/event-loop-budget.ts
var TURN_MS = 10;
var MESSAGE_BYTES = 64 * 1024;
var ofStreams = new WeakMap;
var ofCalls = new WeakMap;
function shared(all, clock) {
  const known = all.get(clock);
  if (known !== undefined)
    return known;
  const budget = new EventLoopBudget(clock);
  all.set(clock, budget);
  return budget;
}

class EventLoopBudget {
  clock;
  onUsedUp = null;
  #endsAt = null;
  #waiting = new Set;
  constructor(clock) {
    this.clock = clock;
  }
  static of(clock) {
    return shared(ofStreams, clock);
  }
  static ofCalls(clock) {
    return shared(ofCalls, clock);
  }
  hasTime() {
    this.#endsAt ??= this.#begin();
    return this.clock.now() < this.#endsAt;
  }
  over() {
    if (this.hasTime())
      return;
    return new Promise((resolve) => void this.#waiting.add(resolve));
  }
  #begin() {
    this.clock.schedule(0, () => {
      this.#endsAt = null;
      if (this.#waiting.size === 0)
        return;
      this.onUsedUp?.();
      this.#letIn();
    });
    return this.clock.now() + TURN_MS;
  }
  async#letIn() {
    const endsAt = this.#begin();
    this.#endsAt = endsAt;
    for (const letIn of this.#waiting) {
      this.#waiting.delete(letIn);
      letIn();
      await null;
      if (this.clock.now() >= endsAt)
        return;
    }
  }
}

// src/flow/call-limiter.ts
var MIB = 1024 * 1024;
var CALL_BOUNDS = {
  running: 1024,
  runningBytes: 64 * MIB,
  waiting: 65536,
  waitingBytes: 256 * MIB
};
var LONGEST_WAIT = 0.9;

class CallLimiter {
  clock;
  bounds;
  #running = 0;
  #runningBytes = 0;
  #waiting = 0;
  #waitingBytes = 0;
  #first = null;
  #last = null;
  #beginning = false;
  #deadlines;
  #budget;
  constructor(clock, shutdown, bounds = CALL_BOUNDS) {
    this.clock = clock;
    this.bounds = bounds;
    this.#deadlines = new Deadlines(clock);
    this.#budget = EventLoopBudget.ofCalls(clock);
    onAbort(shutdown, () => {
      while (this.#first !== null)
        this.#first.cancel();
    });
  }
  run(operation, bytes, work) {
    return new Promise((resolve, reject) => {
      operation.check();
      if (this.#mayStartNow(bytes))
        return this.#begin({ bytes, work, resolve, reject });
      this.#checkRoom(operation, bytes);
      this.#push(operation, { bytes, work: inPresentTrace(work), resolve, reject });
      this.#beginNext();
    });
  }
  #mayStartNow(bytes) {
    const isFirst = this.#waiting === 0 && !this.#beginning;
    return isFirst && this.#fits(bytes) && this.#budget.hasTime();
  }
  #begin({ work, bytes, resolve, reject }) {
    this.#running++;
    this.#runningBytes += bytes;
    const end = () => {
      this.#running--;
      this.#runningBytes -= bytes;
      if (this.#waiting > 0)
        this.#beginNext();
    };
    let running;
    try {
      running = work();
    } catch (error) {
      running = Promise.reject(error);
    }
    running.then((result) => {
      end();
      resolve(result);
    }, (error) => {
      end();
      reject(error);
    });
  }
  #checkRoom({ what }, bytes) {
    const { waiting, waitingBytes } = this.bounds;
    const isFull = this.#waiting >= waiting;
    if (!isFull && (this.#waiting === 0 || this.#waitingBytes + bytes <= waitingBytes))
      return;
    const message = `${what}: ${this.#waiting} calls are waiting here already: try again later`;
    throw new HedgerowError("overloaded", message, { retryDelayMs: 100 });
  }
  #push(operation, work) {
    const { callerSignal, deadline, timeoutMs } = operation;
    const fail = (error) => {
      this.#leave(call);
      work.reject(error);
    };
    const cancel = () => fail(operation.ended ?? tooLate(operation));
    const call = {
      ...work,
      next: null,
      isOver: false,
      deadline: deadline === Infinity ? Infinity : deadline - (1 - LONGEST_WAIT) * timeoutMs,
      expire: () => fail(tooLate(operation)),
      cancel,
      unfollow: callerSignal && onAbort(callerSignal, cancel)
    };
    if (this.#last === null)
      this.#first = call;
    else
      this.#last.next = call;
    this.#last = call;
    this.#waiting++;
    this.#waitingBytes += call.bytes;
    this.#deadlines.add(call);
  }
  #leave(call) {
    call.isOver = true;
    for (let first = this.#first;first?.isOver === true; first = this.#first) {
      this.#first = first.next;
      first.next = null;
    }
    if (this.#first === null)
      this.#last = null;
    this.#waiting--;
    this.#waitingBytes -= call.bytes;
    this.#deadlines.delete(call);
    call.unfollow?.();
  }
  async#beginNext() {
    if (this.#beginning)
      return;
    this.#beginning = true;
    for (let call = this.#next();call !== null; call = this.#next()) {
      const turn = this.#budget.over();
      if (turn !== undefined) {
        await turn;
        continue;
      }
      if (call.deadline <= this.clock.now()) {
        call.expire();
      } else {
        this.#leave(call);
        this.#begin(call);
      }
      await null;
    }
    this.#beginning = false;
  }
  #next() {
    return this.#first !== null && this.#fits(this.#first.bytes) ? this.#first : null;
  }
  #fits(bytes) {
    if (this.#running === 0)
      return true;
    const { running, runningBytes } = this.bounds;
    return this.#running < running && this.#runningBytes + bytes <= runningBytes;
  }
}
function tooLate({ what, timeoutMs }) {
  const waitedMs = Math.round(LONGEST_WAIT * timeoutMs);
  const message = `${what}: not started within ${waitedMs} ms: make fewer calls at once`;
  return new HedgerowError("overloaded", message);
}

// src/store/limits.ts
var MAX_VALUE_BYTES = 2 * 1024 * 1024;
var MAX_MESSAGE_BYTES = 4 * 1024 * 1024;

// src/rpc/limits.ts
var MAX_CALL_BYTES = MAX_MESSAGE_BYTES + 64 * 1024;
var MESSAGE_LIMIT_RANGE = { min: 1024, max: 64 * 1024 * 1024 };
var MAX_STREAM_TIMEOUT_MS = 2 ** 31 - 1;

// src/runtime/operation.ts
class Operation {
  clock;
  what;
  shutdown;
  deadline;
  timeoutMs;
  #caller;
  #controller = null;
  #reason = null;
  #armed = false;
  #disposed = false;
  #racing = null;
  #timer = null;
  #unfollowCaller = null;
  #unfollowShutdown = null;
  constructor(clock, what, options, defaultTimeoutMs, shutdown) {
    this.clock = clock;
    this.what = what;
    this.shutdown = shutdown;
    this.timeoutMs = options.timeoutMs ?? defaultTimeoutMs;
    this.deadline = clock.now() + this.timeoutMs;
    this.#caller = options.signal;
  }
  get callerSignal() {
    return this.#caller;
  }
  get signal() {
    if (this.#controller === null) {
      this.#controller = new AbortController;
      this.#arm();
      if (this.#reason !== null)
        this.#controller.abort(this.#reason);
    }
    return this.#controller.signal;
  }
  get ended() {
    if (this.#reason !== null || this.#disposed)
      return this.#reason;
    if (this.#caller?.aborted)
      return givenReason(this.#caller) ?? this.#canceled();
    if (this.shutdown?.aborted)
      return givenReason(this.shutdown) ?? this.#stopped();
    return this.clock.now() >= this.deadline ? this.#timedOut() : null;
  }
  remainingMs() {
    return Math.max(0, this.deadline - this.clock.now());
  }
  check() {
    const { ended } = this;
    if (ended !== null)
      throw ended;
  }
  race(work) {
    this.#arm();
    return new Promise((resolve, reject) => {
      if (this.#reason !== null) {
        work.catch(() => {});
        return reject(this.#reason);
      }
      this.#racing ??= new Set;
      const racing = this.#racing;
      racing.add(reject);
      work.then((value) => {
        racing.delete(reject);
        resolve(value);
      }, (error) => {
        racing.delete(reject);
        reject(error);
      });
    });
  }
  abandon() {
    if (this.#reason !== null || !this.#armed)
      return;
    this.#end(new HedgerowError("canceled", `${this.what}: no caller waits any more`));
  }
  [Symbol.dispose]() {
    this.#disposed = true;
    this.#timer?.cancel();
    this.#unfollowCaller?.();
    this.#unfollowShutdown?.();
  }
  #arm() {
    if (this.#armed)
      return;
    this.#armed = true;
    this.#reason = this.ended;
    if (this.#reason !== null || this.#disposed)
      return;
    if (this.deadline < Infinity) {
      this.#timer = this.clock.schedule(this.remainingMs(), () => this.#end(this.#timedOut()));
    }
    const { shutdown } = this;
    const caller = this.#caller;
    if (caller !== undefined) {
      this.#unfollowCaller = onAbort(caller, () => this.#end(givenReason(caller) ?? this.#canceled()));
    }
    if (shutdown !== undefined) {
      this.#unfollowShutdown = onAbort(shutdown, () => this.#end(givenReason(shutdown) ?? this.#stopped()));
    }
  }
  #end(reason) {
    this.#reason = reason;
    for (const reject of this.#racing ?? [])
      reject(reason);
    this.#controller?.abort(reason);
    this[Symbol.dispose]();
  }
  #timedOut() {
    const timeoutMs = Math.round(Math.max(0, this.timeoutMs));
    return new HedgerowError("timeout", `${this.what}: not done within ${timeoutMs} ms`);
  }
  #canceled() {
    return new HedgerowError("canceled", `${this.what}: canceled by the caller`);
  }
  #stopped() {
    return new HedgerowError("stopped", `${this.what}: the node is stopping`);
  }
}
function givenReason(signal) {
  const reason = signal.reason;
  return reason instanceof HedgerowError ? reason : null;
}
function sleep(clock, ms, signal) {
  return new Promise((resolve, reject) => {
    if (signal?.aborted)
      return reject(signal.reason);
    const timer = clock.schedule(ms, () => {
      unfollow?.();
      resolve();
    });
    const unfollow = signal && onAbort(signal, () => {
      timer.cancel();
      reject(signal.reason);
    });
  });
}

// src/client/connection.ts
import { Code as Code3, ConnectError as ConnectError2 } from "@connectrpc/connect";
import { createTransport } from "@connectrpc/connect/protocol-connect";

// src/rpc/errors.ts
import { create as create2 } from "@bufbuild/protobuf";
import { Code as Code2, ConnectError } from "@connectrpc/connect";
import {
  codeToHttpStatus,
  errorFromJsonBytes,
  errorToJson
} from "@connectrpc/connect/protocol-connect";

// src/gen/hedgerow/v1/peer_pb.ts
import { fileDesc as fileDesc2, messageDesc as messageDesc2, serviceDesc as serviceDesc2 } from "@bufbuild/protobuf/codegenv2";
var file_hedgerow_v1_peer = /* @__PURE__ */ fileDesc2("ChZoZWRnZXJvdy92MS9wZWVyLnByb3RvEgtoZWRnZXJvdy52MSI1CgxCYXRjaFJlcXVlc3QSJQoFY2FsbHMYASADKAsyFi5oZWRnZXJvdy52MS5CYXRjaENhbGwikgEKCUJhdGNoQ2FsbBIOCgZtZXRob2QYASABKAkSDwoHbWVzc2FnZRgCIAEoDBISCgp0aW1lb3V0X21zGAMgASgNEhgKC3RyYWNlcGFyZW50GAQgASgJSACIAQESFwoKdHJhY2VzdGF0ZRgFIAEoCUgBiAEBQg4KDF90cmFjZXBhcmVudEINCgtfdHJhY2VzdGF0ZSI5Cg1CYXRjaFJlc3BvbnNlEigKB3JlcGxpZXMYASADKAsyFy5oZWRnZXJvdy52MS5CYXRjaFJlcGx5IlQKCkJhdGNoUmVwbHkSEQoHbWVzc2FnZRgBIAEoDEgAEigKBWVycm9yGAIgASgLMhcuaGVkZ2Vyb3cudjEuQmF0Y2hFcnJvckgAQgkKB291dGNvbWUitgEKCkJhdGNoRXJyb3ISDAoEY29kZRgBIAEoCRIPCgdtZXNzYWdlGAIgASgJEicKBmxlYWRlchgDIAEoCzIXLmhlZGdlcm93LnYxLkxlYWRlckhpbnQSFgoOcmV0cnlfZGVsYXlfbXMYBCABKA0SFAoHY3VycmVudBgFIAEoCUgAiAEBEiYKBGxvc3QYBiABKAsyGC5oZWRnZXJvdy52MS5Mb3N0UmVjb3Jkc0IKCghfY3VycmVudCI+CgpMZWFkZXJIaW50Eg8KB2FkZHJlc3MYASABKAkSDQoFdG9rZW4YAiABKAQSEAoIcmVsZWFzZWQYAyABKAgiiAEKDUFwcGVuZFJlcXVlc3QSCwoDa2V5GAEgASgJEg0KBXZhbHVlGAIgASgJEgoKAmlkGAMgASgJEhcKCmlmX3ZlcnNpb24YBCABKAlIAIgBARISCgpmZW5jZV9uYW1lGAUgASgJEhMKC2ZlbmNlX3Rva2VuGAYgASgEQg0KC19pZl92ZXJzaW9uIiMKDkFwcGVuZFJlc3BvbnNlEhEKCXRpbWVzdGFtcBgBIAEoASJiCg5EZWxpdmVyUmVxdWVzdBIMCgRkYXRhGAEgASgMEgoKAmlkGAIgASgJEg8KB2F0dGVtcHQYAyABKA0SDAoEZnJvbRgEIAEoCRIXCg9tYXhfcmVwbHlfYnl0ZXMYBSABKA0iHwoPRGVsaXZlclJlc3BvbnNlEgwKBGRhdGEYASABKAwiawoXRGVsaXZlckJyb2FkY2FzdFJlcXVlc3QSDAoEZGF0YRgBIAEoDBIKCgJpZBgCIAEoCRIPCgdhdHRlbXB0GAMgASgNEgwKBGZyb20YBCABKAkSFwoPbWF4X3JlcGx5X2J5dGVzGAUgASgNIigKGERlbGl2ZXJCcm9hZGNhc3RSZXNwb25zZRIMCgRkYXRhGAEgASgMIjoKD0Fubm91bmNlUmVxdWVzdBInCgZsZWFkZXIYASABKAsyFy5oZWRnZXJvdy52MS5MZWFkZXJIaW50IhIKEEFubm91bmNlUmVzcG9uc2UiMAoTUmVzaWduTGVhZGVyUmVxdWVzdBIKCgJ0bxgBIAEoCRINCgV0b2tlbhgCIAEoBCJFChRSZXNpZ25MZWFkZXJSZXNwb25zZRIPCgdhZGRyZXNzGAEgASgJEg0KBXRva2VuGAIgASgEEg0KBXN0YXlzGAMgASgIIjoKFlByZWZlclN1Y2Nlc3NvclJlcXVlc3QSDQoFdG9rZW4YASABKAQSEQoJc3VjY2Vzc29yGAIgASgJIhkKF1ByZWZlclN1Y2Nlc3NvclJlc3BvbnNlIhAKDkV4YW1pbmVSZXF1ZXN0IkAKD0V4YW1pbmVSZXNwb25zZRItCgljb25kaXRpb24YASABKAsyGi5oZWRnZXJvdy52MS5Ob2RlQ29uZGl0aW9uIjgKDENhcnJ5UmVxdWVzdBIoCgZmcmFtZXMYASADKAsyGC5oZWRnZXJvdy52MS5TdHJlYW1GcmFtZSI5Cg1DYXJyeVJlc3BvbnNlEigKBmZyYW1lcxgBIAMoCzIYLmhlZGdlcm93LnYxLlN0cmVhbUZyYW1lIl4KC0xpbmtSZXF1ZXN0EigKBmZyYW1lcxgBIAMoCzIYLmhlZGdlcm93LnYxLlN0cmVhbUZyYW1lEiUKBWNhbGxzGAIgAygLMhYuaGVkZ2Vyb3cudjEuQ2FsbEZyYW1lIl8KDExpbmtSZXNwb25zZRIoCgZmcmFtZXMYASADKAsyGC5oZWRnZXJvdy52MS5TdHJlYW1GcmFtZRIlCgVjYWxscxgCIAMoCzIWLmhlZGdlcm93LnYxLkNhbGxGcmFtZSKDAgoJQ2FsbEZyYW1lEgoKAmlkGAEgASgNEg4KBm1ldGhvZBgCIAEoDRISCgp0aW1lb3V0X21zGAMgASgNEg8KB21lc3NhZ2UYBCABKAwSJgoFZXJyb3IYBSABKAsyFy5oZWRnZXJvdy52MS5CYXRjaEVycm9yEgwKBG5hbWUYBiABKAkSDgoGY2FuY2VsGAcgASgIEg8KB2xlYXZpbmcYCCABKAgSEAoIZmluaXNoZWQYCSABKAgSEwoLdG90YWxfYnl0ZXMYCiABKA0SDgoGY3JlZGl0GAsgASgNEhMKC3RyYWNlcGFyZW50GAwgASgJEhIKCnRyYWNlc3RhdGUYDSABKAkimgEKC1N0cmVhbUZyYW1lEg4KBnN0cmVhbRgBIAEoDRIQCghtZXNzYWdlcxgCIAMoDBIOCgZjcmVkaXQYAyABKA0SJQoEb3BlbhgEIAEoCzIXLmhlZGdlcm93LnYxLlN0cmVhbU9wZW4SDQoFdGFrZW4YBSABKAgSIwoDZW5kGAYgASgLMhYuaGVkZ2Vyb3cudjEuU3RyZWFtRW5kIlQKClN0cmVhbU9wZW4SDAoEa2luZBgBIAEoCRIPCgdvcGVuaW5nGAIgASgMEhMKC3RyYWNlcGFyZW50GAMgASgJEhIKCnRyYWNlc3RhdGUYBCABKAkiMwoJU3RyZWFtRW5kEiYKBWVycm9yGAEgASgLMhcuaGVkZ2Vyb3cudjEuQmF0Y2hFcnJvciKKAQoNU3RyZWFtT3BlbmluZxI6CghtZXRhZGF0YRgBIAMoCzIoLmhlZGdlcm93LnYxLlN0cmVhbU9wZW5pbmcuTWV0YWRhdGFFbnRyeRIMCgRmcm9tGAIgASgJGi8KDU1ldGFkYXRhRW50cnkSCwoDa2V5GAEgASgJEg0KBXZhbHVlGAIgASgJOgI4ATL+BQoLUGVlclNlcnZpY2USPgoFQmF0Y2gSGS5oZWRnZXJvdy52MS5CYXRjaFJlcXVlc3QaGi5oZWRnZXJvdy52MS5CYXRjaFJlc3BvbnNlEkEKBkFwcGVuZBIaLmhlZGdlcm93LnYxLkFwcGVuZFJlcXVlc3QaGy5oZWRnZXJvdy52MS5BcHBlbmRSZXNwb25zZRJECgdEZWxpdmVyEhsuaGVkZ2Vyb3cudjEuRGVsaXZlclJlcXVlc3QaHC5oZWRnZXJvdy52MS5EZWxpdmVyUmVzcG9uc2USXwoQRGVsaXZlckJyb2FkY2FzdBIkLmhlZGdlcm93LnYxLkRlbGl2ZXJCcm9hZGNhc3RSZXF1ZXN0GiUuaGVkZ2Vyb3cudjEuRGVsaXZlckJyb2FkY2FzdFJlc3BvbnNlEkcKCEFubm91bmNlEhwuaGVkZ2Vyb3cudjEuQW5ub3VuY2VSZXF1ZXN0Gh0uaGVkZ2Vyb3cudjEuQW5ub3VuY2VSZXNwb25zZRJTCgxSZXNpZ25MZWFkZXISIC5oZWRnZXJvdy52MS5SZXNpZ25MZWFkZXJSZXF1ZXN0GiEuaGVkZ2Vyb3cudjEuUmVzaWduTGVhZGVyUmVzcG9uc2USXAoPUHJlZmVyU3VjY2Vzc29yEiMuaGVkZ2Vyb3cudjEuUHJlZmVyU3VjY2Vzc29yUmVxdWVzdBokLmhlZGdlcm93LnYxLlByZWZlclN1Y2Nlc3NvclJlc3BvbnNlEkQKB0V4YW1pbmUSGy5oZWRnZXJvdy52MS5FeGFtaW5lUmVxdWVzdBocLmhlZGdlcm93LnYxLkV4YW1pbmVSZXNwb25zZRJCCgVDYXJyeRIZLmhlZGdlcm93LnYxLkNhcnJ5UmVxdWVzdBoaLmhlZGdlcm93LnYxLkNhcnJ5UmVzcG9uc2UoATABEj8KBExpbmsSGC5oZWRnZXJvdy52MS5MaW5rUmVxdWVzdBoZLmhlZGdlcm93LnYxLkxpbmtSZXNwb25zZSgBMAFiBnByb3RvMw", [file_hedgerow_v1_hedgerow]);
var LeaderHintSchema = /* @__PURE__ */ messageDesc2(file_hedgerow_v1_peer, 5);

// src/rpc/leader-hint.ts
import { create } from "@bufbuild/protobuf";
function hintFromWire(hint) {
  if (hint === undefined)
    return null;
  const token = Number(hint.token);
  if (!Number.isSafeInteger(token) || token <= 0 || hint.address === "")
    return null;
  return { address: hint.address, token, released: hint.released };
}

// src/runtime/text.ts
function unquoted(text) {
  return /^(["'])(.*)\1$/s.exec(text)?.[2] ?? text;
}
function settingText(text) {
  return unquoted(text.trim()).trim();
}
function shownUrl(text) {
  const [, scheme = "", rest = ""] = /^(\s*[a-z][\w+.-]*:\/*)?(.*)$/is.exec(text) ?? [];
  const user = rest.lastIndexOf("@");
  const query = rest.search(/[?#=]/);
  if (user !== -1 && (query !== -1 || rest.includes(",")))
    return `${scheme}...`;
  return scheme + (query === -1 ? rest.slice(user + 1) : rest.slice(0, query));
}

// src/rpc/proxy-error.ts
var MEANINGS = {
  400: ["invalid_argument", "see its log"],
  401: ["unauthenticated", "give the credentials that it asks for"],
  403: ["forbidden", "have it admit this client"],
  404: ["not_found", "have it pass /hedgerow.v1.HedgerowService/ on to a node"],
  413: ["too_large", "raise its limit for request bodies, as client_max_body_size of nginx"],
  429: ["overloaded", "raise its rate limit, or try again later"],
  502: ["outcome_unknown", "see that the nodes behind it run"],
  503: ["unavailable", "see that the nodes behind it run"],
  504: ["outcome_unknown", "raise its time-out, and see that the nodes behind it run"]
};
var MAYBE_SENT = /disconnect\/reset before headers/;
var NOT_SENT = /connection (failure|timeout)|overflow|refused/;
var NEVER_MS = 2 ** 32 - 1;
function isProxyStatus(status) {
  return status in MEANINGS;
}
function proxyError(status, headers, body, url, cause) {
  const [code, fix] = MEANINGS[status] ?? ["outcome_unknown", "see that it is a node's address"];
  const server = /^[\w.+/ ()-]{1,60}$/.exec(headers.get("server") ?? "")?.[0] ?? "a proxy";
  const where = url === null ? server : `${server} at ${shownUrl(url)}`;
  const message = `HTTP status ${status} from ${where}, not from a node: ${fix}`;
  if (status === 503 && mayHaveArrived(body))
    return new HedgerowError("outcome_unknown", message, { cause });
  const retryDelayMs = status === 429 || status === 503 ? retryAfterMs(status, headers) : undefined;
  return new HedgerowError(code, message, { retryDelayMs, cause });
}
function mayHaveArrived(body) {
  const text = new TextDecoder().decode(body.subarray(0, 1000));
  return MAYBE_SENT.test(text) && !NOT_SENT.test(text);
}
function retryAfterMs(status, headers) {
  const seconds = /^\d{1,6}$/.exec(headers.get("retry-after") ?? "")?.[0];
  if (seconds !== undefined)
    return Number(seconds) * 1000;
  return status === 429 ? NEVER_MS : undefined;
}

// src/rpc/errors.ts
var FOREIGN_CODES = {
  [Code2.Canceled]: "canceled",
  [Code2.Unknown]: "outcome_unknown",
  [Code2.InvalidArgument]: "invalid_argument",
  [Code2.DeadlineExceeded]: "timeout",
  [Code2.NotFound]: "not_found",
  [Code2.AlreadyExists]: "conflict",
  [Code2.PermissionDenied]: "forbidden",
  [Code2.ResourceExhausted]: "too_large",
  [Code2.FailedPrecondition]: "invalid_argument",
  [Code2.Aborted]: "outcome_unknown",
  [Code2.OutOfRange]: "invalid_argument",
  [Code2.Unimplemented]: "not_supported",
  [Code2.Internal]: "internal",
  [Code2.Unavailable]: "unavailable",
  [Code2.DataLoss]: "internal",
  [Code2.Unauthenticated]: "unauthenticated"
};
var NEVER_SENT = new Set([
  "ECONNREFUSED",
  "ENOTFOUND",
  "EAI_AGAIN",
  "HTTP2Unsupported",
  "UND_ERR_CONNECT_TIMEOUT"
]);
var DISTRUSTED = new Set([
  "ERR_TLS_CERT_ALTNAME_INVALID",
  "CERT_CHAIN_TOO_LONG",
  "CERT_HAS_EXPIRED",
  "CERT_NOT_YET_VALID",
  "CERT_REJECTED",
  "CERT_SIGNATURE_FAILURE",
  "CERT_UNTRUSTED",
  "DEPTH_ZERO_SELF_SIGNED_CERT",
  "INVALID_CA",
  "INVALID_PURPOSE",
  "SELF_SIGNED_CERT_IN_CHAIN",
  "UNABLE_TO_GET_ISSUER_CERT",
  "UNABLE_TO_GET_ISSUER_CERT_LOCALLY",
  "UNABLE_TO_VERIFY_LEAF_SIGNATURE"
]);
function toConnectError(error) {
  const { code, message, leader, retryDelayMs, current, key = "", lost } = error;
  const detail = {
    ...current !== undefined && { current },
    ...lost !== undefined && { lost: lostToWire(lost) },
    code,
    key,
    leader: leader?.address ?? "",
    token: BigInt(leader?.token ?? 0),
    released: leader?.released ?? false,
    retryDelayMs: retryDelayToWire(retryDelayMs)
  };
  return new ConnectError(message, ERROR_CODES[code].connect, undefined, [{ desc: ErrorDetailSchema, value: detail }], error.cause);
}
function fromConnectError(error) {
  return detailOf(error) ?? new HedgerowError(FOREIGN_CODES[error.code] ?? "internal", error.rawMessage, { cause: error });
}
function detailOf(error) {
  for (const detail of error.findDetails(ErrorDetailSchema)) {
    if (!isErrorCode(detail.code))
      continue;
    const hint = create2(LeaderHintSchema, {
      address: detail.leader,
      token: detail.token,
      released: detail.released
    });
    return new HedgerowError(detail.code, error.rawMessage, {
      leader: hintFromWire(hint) ?? undefined,
      retryDelayMs: retryDelayFromWire(detail.retryDelayMs),
      current: detail.current,
      ...detail.key !== "" && { key: detail.key },
      ...detail.lost && { lost: lostFromWire(detail.lost) }
    });
  }
  return null;
}
function errorFromResponse(status, headers, body, url = null) {
  const error = connectErrorOf(headers, body);
  const said = error && (detailOf(error) ?? (isProxyStatus(status) ? null : fromConnectError(error)));
  return said ?? proxyError(status, headers, body, url, error ?? undefined);
}
function connectErrorOf(headers, body) {
  const none = new ConnectError("no error of Connect");
  try {
    return errorFromJsonBytes(body, headers, none);
  } catch (error) {
    if (error !== none)
      throw error;
    return null;
  }
}
function errorFromFetch(thrown, peer) {
  if (thrown instanceof HedgerowError)
    return thrown;
  const code = codeOf(thrown);
  if (code === "ERR_INVALID_URL") {
    return new HedgerowError("invalid_argument", `${peer} is not an address: give host:port`);
  }
  if (code !== undefined && (NEVER_SENT.has(code) || DISTRUSTED.has(code))) {
    return new HedgerowError("unavailable", `${peer} cannot be reached: ${code}`, {
      cause: thrown
    });
  }
  const what = code ?? messageOf(thrown);
  return new HedgerowError("outcome_unknown", `the connection to ${peer} broke: ${what}`, {
    cause: thrown
  });
}
function codeOf(thrown) {
  if (!(thrown instanceof Error) || !("code" in thrown))
    return;
  return typeof thrown.code === "string" ? thrown.code : undefined;
}
function lostToWire({ from, to }) {
  return create2(LostRecordsSchema, { from: BigInt(from), to: BigInt(to) });
}
function lostFromWire({ from, to }) {
  return { from: Number(from), to: Number(to) };
}
function retryDelayToWire(ms) {
  return ms === undefined ? 0 : Math.min(Math.ceil(Math.max(0, ms)), 2 ** 32 - 1);
}
function retryDelayFromWire(ms) {
  return ms === 0 ? undefined : ms;
}

// src/client/http-client.ts
import {
  universalClientResponseFromFetch
} from "@connectrpc/connect/protocol";
function fetchClient(fetch2) {
  return async ({ url, method, header, body, signal }, isStreamed) => {
    const init = {
      method,
      headers: header,
      redirect: "error",
      timeout: false,
      signal: signal ?? null,
      body: null
    };
    if (body !== undefined && isStreamed) {
      init.body = streamOf(body);
      init.duplex = "half";
    } else if (body !== undefined) {
      init.body = await bytesOf(body);
    }
    const response = universalClientResponseFromFetch(await fetch2(url, init));
    return { ...response, header: decodedHeader(response.header) };
  };
}
function decodedHeader(header) {
  const decoded = new Headers(header);
  decoded.delete("content-encoding");
  decoded.delete("content-length");
  return decoded;
}
async function bytesOf(body) {
  const chunks = [];
  for await (const chunk of body)
    chunks.push(chunk);
  return new Uint8Array(await new Blob(chunks).arrayBuffer());
}
function streamOf(body) {
  const chunks = body[Symbol.asyncIterator]();
  return new ReadableStream({
    async pull(controller) {
      const { done, value } = await chunks.next();
      if (done)
        controller.close();
      else
        controller.enqueue(value);
    },
    async cancel() {
      await chunks.return?.();
    }
  }, { highWaterMark: 0 });
}

// src/client/connection.ts
var MAX_BYTES = 64 * 1024 * 1024 + 64 * 1024;
function connectionTo(options) {
  const transportWith = (isStreamed) => createTransport({
    baseUrl: options.url,
    httpClient: (request) => exchange(options, request, isStreamed),
    useBinaryFormat: true,
    interceptors: [...options.interceptors ?? []],
    acceptCompression: [],
    sendCompression: null,
    compressMinBytes: Number.MAX_SAFE_INTEGER,
    readMaxBytes: MAX_BYTES,
    writeMaxBytes: MAX_BYTES
  });
  const whole = transportWith(false);
  const streamed = transportWith(true);
  return {
    unary: whole.unary,
    stream: (method, ...call) => (method.methodKind === "server_streaming" ? whole : streamed).stream(method, ...call)
  };
}

class FetchFailure extends Error {
  url;
  constructor(url, cause) {
    super("fetch failed", { cause });
    this.url = url;
  }
}

class UnknownMethod extends Error {
  method;
  constructor(method, cause) {
    super(`unknown method ${method}`, { cause });
    this.method = method;
  }
}
var UNKNOWN_METHOD = /^nothing is served at \S*\/(\w*)/;
function failureOf(thrown) {
  if (thrown instanceof HedgerowError)
    return thrown;
  const error = ConnectError2.from(thrown);
  const ended = error.code === Code3.Canceled || error.code === Code3.DeadlineExceeded;
  if (error.isWireError || ended || error.details.length > 0) {
    const told = fromConnectError(error);
    if (error.cause instanceof FetchFailure)
      return withCause(told, error.cause);
    const method = UNKNOWN_METHOD.exec(told.message)?.[1];
    if (method === undefined)
      return told;
    const cause = new UnknownMethod(method, error);
    return new HedgerowError("not_supported", `${told.message}: update the node`, { cause });
  }
  const unsent = unsentError(error);
  if (unsent !== null)
    return unsent;
  const message = `the response is incomplete or unreadable: ${error.rawMessage}`;
  return new HedgerowError("outcome_unknown", message, { cause: error });
}
function unsentError(cause) {
  const { rawMessage } = cause;
  if (rawMessage.startsWith("serialize binary: ")) {
    const problem = rawMessage.replace("serialize binary: ", "");
    return new HedgerowError("invalid_argument", `${problem}: correct the request`, { cause });
  }
  if (!rawMessage.includes("larger than configured writeMaxBytes"))
    return null;
  return new HedgerowError("too_large", "the request exceeds 64 MiB: split it", { cause });
}
async function exchange({ url, http, headers, graceMs = 0 }, request, isStreamed) {
  const all = await headers().catch((error) => {
    throw toConnectError(HedgerowError.from(error));
  });
  for (const [name, value] of request.header)
    all.set(name, value);
  all.delete("user-agent");
  const timeoutMs = all.get("connect-timeout-ms");
  if (timeoutMs !== null)
    all.set("connect-timeout-ms", String(Math.max(1, Number(timeoutMs) - graceMs)));
  try {
    const response = await http({ ...request, header: all }, isStreamed);
    const isAnswer = CONNECT.test(response.header.get("content-type") ?? "");
    if (response.status === 200 && !isAnswer)
      throw noNode(url);
    if (response.status === 200)
      return response;
    const body = await bytesOf(response.body);
    throw errorFromResponse(response.status, response.header, body, url);
  } catch (thrown) {
    if (request.signal?.aborted)
      throw thrown;
    const reason = reasonOf(thrown);
    if (reason instanceof HedgerowError)
      throw toConnectError(reason);
    const error = errorFromFetch(reason, shownUrl(url));
    throw toConnectError(withCause(error, new FetchFailure(url, reason)));
  }
}
function withCause({ code, message }, cause) {
  return new HedgerowError(code, message, { cause });
}
var CONNECT = /^application\/(connect\+)?proto\b/;
function noNode(url) {
  const fix = "name a node's http listener, or let the proxy there forward this host name to one";
  return new HedgerowError("outcome_unknown", `${url} answered, but is no node: ${fix}`);
}
function reasonOf(thrown) {
  return thrown instanceof TypeError && thrown.cause !== undefined ? thrown.cause : thrown;
}

// src/client/fill-versions.ts
import { isMessage } from "@bufbuild/protobuf";
function fillVersions(response) {
  for (const each of versionsIn(response))
    each.version ||= each.id;
}
function versionsIn(response) {
  if (isMessage(response, PutResponseSchema))
    return [response];
  if (isMessage(response, GetResponseSchema))
    return response.entries;
  return isMessage(response, WatchLogResponseSchema) && response.entry ? [response.entry] : [];
}

// src/client/idle-timeout.ts
var IDLE_TIMEOUT_MS = 12000;
function withIdleTimeout(http, clock) {
  function unlessIdle(url, arrival) {
    return new Promise((resolve, reject) => {
      const timer = clock.schedule(IDLE_TIMEOUT_MS, () => reject(idleError(url)));
      arrival.finally(() => timer.cancel()).then(resolve, reject);
    });
  }
  async function* chunksOf(url, body) {
    const chunks = body[Symbol.asyncIterator]();
    for (;; ) {
      const next = await unlessIdle(url, chunks.next());
      if (next.done)
        return;
      yield next.value;
    }
  }
  return async (request, isStreamed) => {
    const response = await unlessIdle(request.url, http(request, isStreamed));
    return { ...response, body: chunksOf(request.url, response.body) };
  };
}
function idleError(url) {
  const problem = `${shownUrl(new URL(url).origin)} has sent nothing for ${IDLE_TIMEOUT_MS / 1000} s`;
  return new HedgerowError("timeout", `${problem}: check the node and the network`);
}

// src/client/pages.ts
function needsPages({ limit, pageToken }) {
  return pageToken === undefined && (limit > 1n || limit === -1n);
}
async function* pagesOf(request, ask) {
  let lastId;
  for (let pageToken = "";; ) {
    const page = await ask({ ...request, pageToken });
    const { entries, nextPageToken } = page;
    if (nextPageToken === undefined && lastId !== undefined) {
      const last = entries.findIndex(({ id }) => id === lastId);
      page.entries = last === -1 ? [] : entries.slice(last + 1);
    }
    yield page;
    if (nextPageToken === undefined || nextPageToken === "")
      return;
    pageToken = nextPageToken;
    lastId = entries.at(-1)?.id;
  }
}
async function wholeHistory(request, ask) {
  const pages = pagesOf(request, ask);
  const whole = (await pages.next()).value;
  for await (const { entries } of pages)
    for (const entry of entries)
      whole.entries.push(entry);
  delete whole.nextPageToken;
  return whole;
}

// src/client/retry.ts
import { Code as Code4, ConnectError as ConnectError3 } from "@connectrpc/connect";
var IDEMPOTENCY = {
  status: "none",
  put: "by id",
  transact: "by id",
  delete: "by id",
  purge: "by id",
  get: "none",
  keys: "none",
  list: "none",
  owner: "none",
  watchLog: "none",
  watchPrefix: "none",
  watchMembers: "none",
  spillRead: "none",
  spillStats: "none",
  claims: "none",
  shards: "none",
  schedules: "none",
  scheduleRuns: "none",
  keepHold: "same",
  acquireLock: "same",
  releaseLock: "same",
  acquireSemaphore: "same",
  releaseSemaphore: "same",
  acquireRun: "same",
  renewRun: "same",
  finishRun: "same",
  runSchedule: "twice",
  deleteSchedule: "twice",
  revokeLock: "twice",
  revokePermit: "twice",
  stepDown: "twice",
  send: "twice",
  sendToOwner: "twice",
  broadcast: "twice",
  streamToLeader: "twice",
  streamBroadcast: "twice",
  holdLock: "twice",
  holdSemaphore: "twice",
  spillWrite: "twice",
  spillClose: "twice"
};
function idempotencyOf({ parent, localName }, request) {
  if (parent !== HedgerowService)
    return "twice";
  const idempotency = IDEMPOTENCY[localName];
  if (idempotency !== "by id")
    return idempotency;
  const write = request;
  return allowsId(write) && write.id !== "" ? "same" : "twice";
}
function lacksId({ parent, localName }, request) {
  if (parent !== HedgerowService || IDEMPOTENCY[localName] !== "by id")
    return false;
  const write = request;
  return allowsId(write) && write.id === "";
}
function allowsId({ noAppend, prefix }) {
  return noAppend !== true && !prefix;
}
function mayRepeat(error, idempotency) {
  if (isUnreadable(error))
    return false;
  switch (error.code) {
    case "no_leader":
    case "not_leader":
    case "moved":
    case "unavailable":
    case "overloaded":
      return true;
    default:
      return isVague(error) && idempotency !== "twice";
  }
}
function isUnreadable({ cause }) {
  if (!(cause instanceof ConnectError3) || cause.isWireError)
    return false;
  return cause.code === Code4.Internal && cause.details.length === 0;
}
function isVague(error) {
  return mayHaveTakenEffect(error) || error.code === "stopped";
}
function finalError(last, idempotency, doubtful) {
  if (!doubtful || idempotency !== "same" || isVague(last))
    return last;
  const { code, leader, retryDelayMs } = last;
  if (code === "conflict" || code === "canceled")
    return last;
  const message = `an earlier attempt may have succeeded; ${last.message}`;
  return new HedgerowError("outcome_unknown", message, { cause: last, leader, retryDelayMs });
}

// src/client/calls.ts
var PAUSE = { first: 50, longest: 1000 };
var MIN_ATTEMPT_MS = 1000;
var RETRIES_WITHOUT_DEADLINE = 20;
var RECOVERED_MS = 5000;
var LOCATE_TIMEOUT_MS = 1000;
var LIMITED = new Set([
  HedgerowService.method.put,
  HedgerowService.method.transact,
  HedgerowService.method.delete,
  HedgerowService.method.purge,
  HedgerowService.method.get,
  HedgerowService.method.keys,
  HedgerowService.method.list,
  HedgerowService.method.send,
  HedgerowService.method.sendToOwner
]);
var WITH_HEARTBEATS = new Set([
  HedgerowService.method.watchLog,
  HedgerowService.method.watchPrefix
]);

class Calls {
  options;
  runtime;
  #addresses;
  #limiters;
  #connections;
  constructor(options, runtime) {
    this.options = options;
    this.runtime = runtime;
    this.#addresses = new Addresses(options.urls);
    const { signal } = new AbortController;
    this.#limiters = new Map([...LIMITED].map((method) => [method, new CallLimiter(runtime.clock, signal)]));
    this.#connections = new Map(options.urls.map((url) => [url, connectionTo({ ...options, url })]));
  }
  unary(method, given, options) {
    const request = this.#withId(method, create3(method.input, given));
    return this.#call(method, options, (ask) => ask(request));
  }
  get(given, options) {
    const request = create3(GetRequestSchema, given);
    return this.#call(HedgerowService.method.get, options, (ask) => needsPages(request) ? wholeHistory(request, ask) : ask(request));
  }
  async#call(method, options, make) {
    const operation = this.#begin(method.name, options, this.options.timeoutMs);
    const call = () => make((request) => this.#ask(method, request, options, operation));
    try {
      return await (this.#limiters.get(method)?.run(operation, 0, call) ?? call());
    } finally {
      operation[Symbol.dispose]();
    }
  }
  async* stream(method, requests, options, defaultRetries) {
    const operation = this.#begin(method.name, options, Infinity);
    const { signal } = operation;
    const again = Symbol.asyncIterator in requests ? null : requests;
    const retries = again === null ? 0 : this.#retriesOf(operation, defaultRetries);
    const idempotency = again === null ? "twice" : idempotencyOf(method, again[0]);
    let url = "";
    const open = async (shared, _, opened) => {
      url = opened;
      const connection = WITH_HEARTBEATS.has(method) ? this.#connectionWithIdleTimeout(url) : shared;
      const input = Symbol.asyncIterator in requests ? requests : fromArray(requests);
      const headers = new Headers(options.headers);
      if (operation.deadline !== Infinity)
        headers.set("connect-timeout-ms", `${wireMs(operation.remainingMs())}`);
      const response = await connection.stream(method, signal, undefined, headers, input);
      const messages = response.message[Symbol.asyncIterator]();
      return { ...response, messages, first: await messages.next() };
    };
    try {
      const opened = await this.#attempts(idempotency, operation, open, retries);
      options.onHeader?.(opened.header);
      for (let next = opened.first;!next.done; next = await opened.messages.next()) {
        fillVersions(next.value);
        yield next.value;
      }
      options.onTrailer?.(opened.trailer);
    } catch (error) {
      const failure = operation.ended ?? failureOf(error);
      if (mayRepeat(failure, "none"))
        this.#addresses.leave(url);
      throw failure;
    } finally {
      operation.abandon();
    }
  }
  #connectionWithIdleTimeout(url) {
    const http = withIdleTimeout(this.options.http, this.runtime.clock);
    return connectionTo({ ...this.options, url, http });
  }
  async#ask(method, request, options, operation) {
    const idempotency = idempotencyOf(method, request);
    const call = async (connection, timeoutMs, url) => {
      const { signal } = operation;
      const ms = wireMs(timeoutMs);
      const answer = await connection.unary(method, signal, ms, options.headers, request);
      if (answer.header.get("connection") === "close")
        this.#addresses.leave(url);
      checkAcknowledgement(answer.message);
      fillVersions(answer.message);
      return answer;
    };
    const retries = this.#retriesOf(operation);
    const response = await this.#attempts(idempotency, operation, call, retries, waitMsOf(request));
    options.onHeader?.(response.header);
    options.onTrailer?.(response.trailer);
    return response.message;
  }
  async#attempts(idempotency, operation, call, retries, waitMs = 0) {
    const { clock } = this.runtime;
    let doubtful = false;
    for (let attempt = 0;; attempt++) {
      const url = this.#addresses.current;
      const began = clock.now();
      try {
        operation.check();
        const timeoutMs = attempt < retries ? this.#attemptMs(idempotency, operation, waitMs) : operation.remainingMs();
        return await call(this.#connections.get(url), timeoutMs, url);
      } catch (thrown) {
        const error = operation.ended ?? failureOf(thrown);
        const isRecovered = clock.now() - began > RECOVERED_MS && error.code !== "unavailable";
        if (operation.deadline === Infinity && isRecovered)
          attempt = 0;
        const pauseMs = this.#pauseMs(attempt, error);
        const remainingMs = Math.min(MAX_STREAM_TIMEOUT_MS, operation.remainingMs() - this.options.graceMs);
        const over = operation.ended !== null || pauseMs >= remainingMs;
        if (over || attempt >= retries || !mayRepeat(error, idempotency)) {
          if (error.code === "timeout" || error.code === "stopped")
            this.#addresses.leave(url);
          throw finalError(error, idempotency, doubtful);
        }
        doubtful ||= isVague(error);
        this.options.onRetry(error);
        await this.#turn(url, error, operation);
        await sleep(clock, pauseMs, operation.signal);
      }
    }
  }
  #retriesOf({ deadline }, withoutDeadline = RETRIES_WITHOUT_DEADLINE) {
    return this.options.retries ?? (deadline === Infinity ? withoutDeadline : Infinity);
  }
  #attemptMs(idempotency, operation, waitMs) {
    const remainingMs = operation.remainingMs();
    if (idempotency === "twice" || this.#addresses.urls.length === 1)
      return remainingMs;
    return Math.min(remainingMs, Math.max(waitMs + MIN_ATTEMPT_MS, remainingMs / 2));
  }
  #pauseMs(attempt, { retryDelayMs = 0 }) {
    const round = attempt - (this.#addresses.urls.length - 1);
    if (round < 0)
      return retryDelayMs;
    return Math.max(retryDelayMs, backoffMs(this.runtime.random, round, PAUSE.first, PAUSE.longest));
  }
  async#turn(url, { leader }, operation) {
    this.#addresses.leave(url);
    if (leader === undefined || leader.released || this.#addresses.urls.length === 1)
      return;
    const { byNode } = this.#addresses;
    if (!byNode.has(leader.address))
      await this.#locate(operation);
    const leaders = byNode.get(leader.address);
    if (leaders !== undefined && leaders !== url)
      this.#addresses.prefer(leaders);
  }
  async#locate(operation) {
    const timeoutMs = wireMs(Math.min(LOCATE_TIMEOUT_MS, operation.remainingMs()));
    const asked = [...this.#connections].map(async ([url, connection]) => {
      const client = createClient(HedgerowService, connection);
      const { node, members } = await client.status({}, { timeoutMs, signal: operation.signal });
      const address = members.find(({ name }) => name === node)?.address ?? node;
      this.#addresses.byNode.set(address, url);
    });
    await Promise.allSettled(asked);
  }
  #begin(what, options, defaultMs) {
    const timeoutMs = (options.timeoutMs ?? defaultMs) + this.options.graceMs;
    const { signal } = options;
    return new Operation(this.runtime.clock, what, { timeoutMs, signal }, defaultMs);
  }
  #withId(method, request) {
    return lacksId(method, request) ? { ...request, id: this.runtime.random.id() } : request;
  }
}
function waitMsOf(request) {
  const isClaim = isMessage2(request, AcquireLockRequestSchema) || isMessage2(request, AcquireSemaphoreRequestSchema);
  return isClaim && request.wait !== undefined ? durationMs(request.wait) : 0;
}
function wireMs(ms) {
  return Math.min(Math.max(1, Math.ceil(ms)), 2 ** 31 - 1);
}
async function* fromArray(items) {
  yield* items;
}

class Addresses {
  urls;
  #current = 0;
  byNode = new Map;
  constructor(urls) {
    this.urls = urls;
  }
  get current() {
    return this.urls[this.#current];
  }
  leave(url) {
    if (url === this.current)
      this.#current = (this.#current + 1) % this.urls.length;
  }
  prefer(url) {
    const index = this.urls.indexOf(url);
    if (index >= 0)
      this.#current = index;
  }
}

// src/client/watch-log.ts
import { create as create4 } from "@bufbuild/protobuf";

// src/client/resumed-stream.ts
var REOPEN_PAUSE_MS = 50;
async function* resumedStream(calls, clock, { method, request, failureIn, deadline, isEstablished = false }, options) {
  for (let retries = isEstablished ? Infinity : undefined;; retries = Infinity) {
    const call = { ...options, timeoutMs: Math.max(1, deadline - clock.now()) };
    const responses = calls.stream(method, [request()], call, retries);
    let hasResponded = false;
    try {
      for await (const response of responses) {
        hasResponded = true;
        yield response;
        const failure = failureIn?.(response);
        if (failure)
          await responses.throw(failure);
      }
      return;
    } catch (error) {
      if (!hasResponded || !mayRepeat(HedgerowError.from(error), "none"))
        throw error;
      if (clock.now() >= deadline)
        throw error;
    }
    await sleep(clock, REOPEN_PAUSE_MS, options.signal).catch(() => {});
  }
}

// src/client/watch-log.ts
async function* watchLog(calls, clock, given, { timeoutMs = Infinity, ...options }) {
  const { key, fromId } = create4(WatchLogRequestSchema, given);
  const deadline = clock.now() + timeoutMs;
  const readNewest = async () => {
    const { signal, headers } = options;
    const limit = deadline < Infinity && { timeoutMs: Math.max(1, deadline - clock.now()) };
    const call = { ...limit, ...signal && { signal }, ...headers && { headers } };
    return (await calls.get({ key, limit: 2n }, call)).entries;
  };
  const position = new WatchPosition(fromId ?? "");
  if (fromId === undefined)
    position.begin(await readNewest());
  const method = HedgerowService.method.watchLog;
  const request = () => ({ key, fromId: position.after, heartbeats: true });
  for (let isEstablished = fromId === undefined;; isEstablished = true) {
    const watch = { method, request, deadline, isEstablished };
    try {
      for await (const response of resumedStream(calls, clock, watch, options)) {
        if (response.entry !== undefined && position.pass(response.entry))
          yield response;
      }
      return;
    } catch (error) {
      if (!HedgerowError.is(error, "invalid_argument") || !position.isAfterSeenVersion)
        throw error;
      if (!position.skipErased(await readNewest()))
        throw expiredError(key, position.after);
    }
  }
}
function expiredError(key, after) {
  const versions = `versions of ${JSON.stringify(key)} after ${JSON.stringify(after)}`;
  return new HedgerowError("expired", `watch: ${versions} may have been deleted: start a new watch`);
}
var NO_APPEND_ID2 = "-";

class WatchPosition {
  after;
  #newest = null;
  constructor(after) {
    this.after = after;
  }
  get isAfterSeenVersion() {
    return this.#newest !== null && this.after !== "";
  }
  begin(newest) {
    this.#newest = newest[0] ?? null;
    this.after = newest.find(({ id }) => id !== NO_APPEND_ID2)?.id ?? "";
  }
  pass(entry) {
    if (this.#newest !== null && !isLater(entry, this.#newest))
      return false;
    this.#newest = entry;
    if (entry.id !== NO_APPEND_ID2)
      this.after = entry.id;
    return true;
  }
  skipErased(newest) {
    const hasMissedDeletion = newest.length === 0 && this.#newest?.deleted !== true;
    if (hasMissedDeletion || newest.some(({ id }) => id !== NO_APPEND_ID2))
      return false;
    this.after = "";
    return true;
  }
}
function isLater(entry, other) {
  const order = compare(entry.timestamp, other.timestamp);
  return order > 0 || order === 0 && entry.id > other.id;
}
function compare(a, b) {
  return Number((a?.seconds ?? 0n) - (b?.seconds ?? 0n)) || (a?.nanos ?? 0) - (b?.nanos ?? 0);
}

// src/client/watch-prefix.ts
import { create as create5 } from "@bufbuild/protobuf";
async function* watchPrefix(calls, clock, given, { timeoutMs = Infinity, ...options }) {
  const { prefix, cursor, heartbeats } = create5(WatchPrefixRequestSchema, given);
  let last = null;
  let collected = [];
  let outages = 0;
  const request = () => {
    collected = [];
    outages = 0;
    return { prefix, cursor: last?.cursor ?? cursor, heartbeats: true };
  };
  const failureIn = ({ outage }) => {
    outages = outage === undefined ? 0 : outages + 1;
    return outage && outages > 1 ? new HedgerowError("unavailable", outage.message) : null;
  };
  const method = HedgerowService.method.watchPrefix;
  const watch = { method, request, failureIn, deadline: clock.now() + timeoutMs };
  for await (const response of resumedStream(calls, clock, watch, options)) {
    collected = collected.concat(response.entries);
    if (response.partial)
      continue;
    const batch = { ...response, entries: collected };
    const state = stateOf(response);
    const isNews = collected.length > 0 || last === null || !isSameState(state, last);
    collected = [];
    last = state;
    if (isNews || heartbeats)
      yield batch;
  }
}
function stateOf({ cursor, synced, outage }) {
  return { cursor, synced, hasOutage: outage !== undefined };
}
function isSameState(a, b) {
  return a.cursor === b.cursor && a.synced === b.synced && a.hasOutage === b.hasOutage;
}

// src/runtime/hosts.ts
function isIpv4(host) {
  return /^\d{1,3}(\.\d{1,3}){3}$/.test(host);
}
var LOCALHOST = /^([\w-]+\.)*localhost$/i;
function isLoopback(host) {
  if (host === "::1" || LOCALHOST.test(host))
    return true;
  return isIpv4(host) && host.startsWith("127.");
}
function isLoopbackUrl(url) {
  return isLoopback(new URL(url).hostname.replace(/^\[|\]$/g, ""));
}

// src/client/options.ts
function checkClientOptions(options) {
  const { addresses, token, timeoutMs = 1e4, retries = null, graceMs = 0, tls } = options;
  const urls = (typeof addresses === "string" ? [addresses] : [...addresses]).map(checkUrl);
  if (urls.length === 0)
    throw usageError("addresses is empty: give the URL of a node's HTTP listener");
  if (!(timeoutMs > 0))
    throw usageError(`timeoutMs ${timeoutMs}: give milliseconds above 0`);
  if (retries !== null && !(retries >= 0))
    throw usageError(`retries ${retries}: give 0 or more`);
  const ownFetch = (url, init) => platformFetch(url, { ...init, ...tls && { tls } });
  return {
    urls,
    timeoutMs,
    retries,
    onRetry: options.onRetry ?? (() => {}),
    graceMs,
    interceptors: options.interceptors ?? [],
    http: fetchClient(options.fetch ?? ownFetch),
    headers: () => headersOf(token)
  };
}
function platformFetch(url, init) {
  return fetch(url, isLoopbackUrl(url) ? { ...init, proxy: false } : init);
}
async function headersOf(token) {
  const given = await tokenOf(token);
  if (given === undefined)
    return new Headers;
  const shown = settingText(given);
  if (TOKEN.test(shown))
    return new Headers({ authorization: `Bearer ${shown}` });
  throw new HedgerowError("unauthenticated", "the token is invalid: give one line without spaces");
}
var TOKEN = /^[\x21-\x7e]+$/;
async function tokenOf(token) {
  try {
    return typeof token === "function" ? await token() : token;
  } catch (cause) {
    const message = `cannot read the token: ${messageOf(cause)}`;
    throw new HedgerowError("unauthenticated", message, { cause });
  }
}
function checkUrl(given) {
  const text = settingText(given);
  if (/^https?:\/\//.test(text) && URL.canParse(text))
    return text.replace(/\/+$/, "");
  throw usageError(`${shownUrl(text)} is not a URL: give one such as http://127.0.0.1:9090`);
}

// src/client/request-checker.ts
import { ScalarType } from "@bufbuild/protobuf";

// src/runtime/value-kinds.ts
function isObject(given) {
  return typeof given === "object" && given !== null && !Array.isArray(given);
}
function kindOf(given) {
  if (given === null || given === undefined || Number.isNaN(given))
    return String(given);
  if (Array.isArray(given))
    return "an array";
  return typeof given === "object" ? "an object" : `a ${typeof given}`;
}

// src/client/request-checker.ts
var { method: METHODS } = HedgerowService;
var LENIENT = new Set([
  METHODS.status,
  METHODS.put,
  METHODS.get,
  METHODS.keys,
  METHODS.send,
  METHODS.owner,
  METHODS.sendToOwner,
  METHODS.broadcast,
  METHODS.streamToLeader,
  METHODS.streamBroadcast,
  METHODS.watchMembers,
  METHODS.watchLog,
  METHODS.holdLock,
  METHODS.holdSemaphore,
  METHODS.keepHold,
  METHODS.acquireLock,
  METHODS.releaseLock,
  METHODS.acquireSemaphore,
  METHODS.releaseSemaphore,
  METHODS.claims,
  METHODS.spillWrite,
  METHODS.spillRead,
  METHODS.spillClose,
  METHODS.spillStats
]);
var MAX_WARNINGS = 100;

class RequestChecker {
  warn;
  #warned = new Set;
  constructor(warn) {
    this.warn = warn;
  }
  check(method, request) {
    const faults = [];
    findInMessage(method.input, request ?? {}, "", faults);
    for (const { text, isTolerable } of faults) {
      const message = `${method.localName}: ${text}`;
      if (!isTolerable || !LENIENT.has(method))
        throw usageError(message);
      if (this.#warned.has(message) || this.#warned.size >= MAX_WARNINGS)
        continue;
      this.#warned.add(message);
      this.warn(message);
    }
  }
}
function findInMessage(schema, given, path, faults) {
  const subject = path || "the request";
  if (!isObject(given)) {
    faults.push(wrongType(subject, given, `an object with ${fieldNames(schema)}`));
    return;
  }
  for (const name of Object.keys(given)) {
    const value = Reflect.get(given, name);
    if (value === undefined || value === null || name.startsWith("$"))
      continue;
    const member = schema.members.find(({ localName }) => localName === name);
    const inner = path === "" ? name : `${path}.${name}`;
    if (member === undefined)
      faults.push(unknownField(schema, subject, name));
    else if (member.kind === "oneof")
      findInOneof(member.fields, value, inner, faults);
    else
      findInField(member, value, inner, faults);
  }
}
function findInOneof(fields, given, path, faults) {
  const { case: chosen, value } = given;
  const field = fields.find(({ localName }) => localName === chosen);
  if (field !== undefined)
    return findInField(field, value, `${path}.value`, faults);
  if (isObject(given) && chosen === undefined && value === undefined)
    return;
  const cases = fields.map(({ localName }) => `"${localName}"`).join(" or ");
  const text = `${path} has no known case: give { case, value } with the case ${cases}`;
  faults.push({ text, isTolerable: true });
}
function findInField(field, given, path, faults) {
  if (field.fieldKind === "list") {
    if (Array.isArray(given))
      for (const item of given)
        findInValue(field, item, `${path}[]`, faults);
    else
      faults.push(wrongType(path, given, "an array"));
  } else if (field.fieldKind === "map") {
    if (!isObject(given))
      faults.push(wrongType(path, given, "an object"));
    else
      for (const item of Object.values(given))
        findInValue(field, item, `${path}[]`, faults);
  } else {
    findInValue(field, given, path, faults);
  }
}
function findInValue(field, given, path, faults) {
  if (field.message === undefined) {
    const [fix, is, isConverted] = SCALARS[field.scalar ?? ScalarType.INT32] ?? WHOLE_NUMBER;
    if (!is(given))
      faults.push(wrongType(path, given, fix, isConverted(given)));
  } else {
    findInMessage(field.message, given, path, faults);
  }
}
var isDigits = (given) => typeof given === "string" && /^-?\d+$/.test(given);
var isWhole = (given) => typeof given === "bigint" || Number.isSafeInteger(given);
var WHOLE_NUMBER = ["a whole number", Number.isSafeInteger, isDigits];
var LONG_NUMBER = ["a bigint", isWhole, isDigits];
var SCALARS = {
  [ScalarType.STRING]: [
    "a string",
    (given) => typeof given === "string" && !LONE_SURROGATE.test(given),
    (given) => Object(given).toString !== Object.prototype.toString
  ],
  [ScalarType.BYTES]: [
    "a Uint8Array, such as new TextEncoder().encode(text)",
    (given) => ArrayBuffer.isView(given) && Reflect.get(given, "BYTES_PER_ELEMENT") === 1,
    Array.isArray
  ],
  [ScalarType.BOOL]: ["true or false", (given) => typeof given === "boolean", () => true],
  [ScalarType.INT64]: LONG_NUMBER,
  [ScalarType.UINT64]: LONG_NUMBER
};
var LONE_SURROGATE = /\p{Surrogate}/u;
function wrongType(path, given, fix, isTolerable = false) {
  const isBrokenText = typeof given === "string" && fix === "a string";
  const problem = isBrokenText ? `${path} has a lone surrogate: give well-formed text` : `${path} is ${kindOf(given)}: give ${fix}`;
  return { text: problem, isTolerable };
}
function unknownField(schema, subject, name) {
  const isLifetime = schema === METHODS.put.input && (name === "ttl" || name === "ephemeral");
  const fix = isLifetime ? "use transact" : `there are ${fieldNames(schema)}`;
  return { text: `${subject} has no field ${JSON.stringify(name)}: ${fix}`, isTolerable: true };
}
function fieldNames({ members }) {
  return members.map(({ localName }) => localName).join(", ") || "no fields";
}

// src/client/client.ts
function createClient2(options) {
  const runtime = webRuntime();
  const calls = new Calls(checkClientOptions(options), runtime);
  const checker = new RequestChecker(stderrLogger.warn);
  const functions = (method) => checked(checker, method, functionOf(calls, runtime.clock, method));
  return makeAnyClient(HedgerowService, functions);
}
function functionOf(calls, clock, method) {
  return (request, options) => {
    if (method === HedgerowService.method.get)
      return calls.get(request, options);
    if (method === HedgerowService.method.watchLog)
      return watchLog(calls, clock, request, options);
    if (method === HedgerowService.method.watchPrefix)
      return watchPrefix(calls, clock, request, options);
    switch (method.methodKind) {
      case "unary":
        return calls.unary(method, request, options);
      case "server_streaming":
        return calls.stream(method, [request], options);
      case "bidi_streaming":
        return calls.stream(method, request, options);
      case "client_streaming":
        return onlyOne(calls.stream(method, request, options));
    }
  };
}
function checked(checker, method, call) {
  const { methodKind } = method;
  const takesStream = methodKind === "client_streaming" || methodKind === "bidi_streaming";
  const givesStream = methodKind === "server_streaming" || methodKind === "bidi_streaming";
  async function* checkedRequests(requests) {
    for await (const request of requests) {
      checker.check(method, request);
      yield request;
    }
  }
  return (given, options = {}) => {
    try {
      checkHeaders(method, options);
      if (takesStream && Symbol.asyncIterator in Object(given))
        return call(checkedRequests(given), options);
      for (const request of takesStream && Array.isArray(given) ? given : [given])
        checker.check(method, request);
    } catch (error) {
      return givesStream ? failingStream(error) : Promise.reject(error);
    }
    return call(given, options);
  };
}
function checkHeaders({ localName }, { headers }) {
  try {
    if (headers !== undefined)
      new Headers(headers);
  } catch {
    throw usageError(`${localName}: headers are invalid: give names and values of one line each`);
  }
}
async function* failingStream(error) {
  yield await Promise.reject(error);
}
async function onlyOne(messages) {
  for await (const message of messages)
    return message;
  throw new HedgerowError("outcome_unknown", "the stream ended without a reply: check whether the call took effect");
}
export {
  AcquireLockRequestSchema,
  AcquireLockResponseSchema,
  AcquireRunRequestSchema,
  AcquireRunResponseSchema,
  AcquireSemaphoreRequestSchema,
  AcquireSemaphoreResponseSchema,
  BroadcastRequestSchema,
  BroadcastResponseSchema,
  ClaimStatusSchema,
  ClaimantSchema,
  ClaimsRequestSchema,
  ClaimsResponseSchema,
  ClusterReportSchema,
  DeleteRequestSchema,
  DeleteResponseSchema,
  DeleteScheduleRequestSchema,
  DeleteScheduleResponseSchema,
  EntrySchema,
  ErrorDetailSchema,
  FenceSchema,
  FinishRunRequestSchema,
  FinishRunResponseSchema,
  GetRequestSchema,
  GetResponseSchema,
  HedgerowError,
  HedgerowService,
  HoldLockRequestSchema,
  HoldLockResponseSchema,
  HoldSemaphoreRequestSchema,
  HoldSemaphoreResponseSchema,
  KeepHoldRequestSchema,
  KeepHoldResponseSchema,
  KeyConditionSchema,
  KeyInfoSchema,
  KeyPutSchema,
  KeysRequestSchema,
  KeysResponseSchema,
  ListRequestSchema,
  ListResponseSchema,
  LostRecordsSchema,
  MemberStatusSchema,
  NodeConditionSchema,
  NodeReportSchema,
  NodeRoleSchema,
  NodeSettingsSchema,
  OwnerRequestSchema,
  OwnerResponseSchema,
  ProcessLimitsSchema,
  PurgeRequestSchema,
  PurgeResponseSchema,
  PutRequestSchema,
  PutResponseSchema,
  ReleaseLockRequestSchema,
  ReleaseLockResponseSchema,
  ReleaseSemaphoreRequestSchema,
  ReleaseSemaphoreResponseSchema,
  RenewRunRequestSchema,
  RenewRunResponseSchema,
  RevokeLockRequestSchema,
  RevokeLockResponseSchema,
  RevokePermitRequestSchema,
  RevokePermitResponseSchema,
  RunScheduleRequestSchema,
  RunScheduleResponseSchema,
  RunStatusSchema,
  ScheduleRunsRequestSchema,
  ScheduleRunsResponseSchema,
  ScheduleStatusSchema,
  SchedulesRequestSchema,
  SchedulesResponseSchema,
  SendRequestSchema,
  SendResponseSchema,
  SendToOwnerRequestSchema,
  SendToOwnerResponseSchema,
  ShardOwnerSchema,
  ShardsRequestSchema,
  ShardsResponseSchema,
  SpillCloseRequestSchema,
  SpillCloseResponseSchema,
  SpillLimitsSchema,
  SpillReadRequestSchema,
  SpillReadResponseSchema,
  SpillStatsRequestSchema,
  SpillStatsResponseSchema,
  SpillStatusSchema,
  SpillTierSchema,
  SpillWriteRequestSchema,
  SpillWriteResponseSchema,
  StatusRequestSchema,
  StatusResponseSchema,
  StepDownRequestSchema,
  StepDownResponseSchema,
  StreamBroadcastOpenSchema,
  StreamBroadcastRequestSchema,
  StreamBroadcastResponseSchema,
  StreamFailureSchema,
  StreamToLeaderOpenSchema,
  StreamToLeaderRequestSchema,
  StreamToLeaderResponseSchema,
  TransactRequestSchema,
  TransactResponseSchema,
  WatchLogRequestSchema,
  WatchLogResponseSchema,
  WatchMembersRequestSchema,
  WatchMembersResponseSchema,
  WatchPrefixRequestSchema,
  WatchPrefixResponseSchema,
  createClient2 as createClient,
  file_hedgerow_v1_hedgerow
};
