import { values } from "../flags.ts";

export const NAME_FLAG = {
  name: {
    ...values.anyText("NAME"),
    verbatim: true,
    neverEmpty: "give an activity's name, or leave the flag out",
    help: "only the activities of this name; default: all",
  },
} as const;
