import { readFileSync } from "node:fs";
import { HedgerowError } from "../../../errors.ts";
import { decodeText } from "../../../runtime/decode-text.ts";

/** Reads the file that a parameter names. Throws `store_failed`. */
export function readFile(parameter: string, file: string): string {
  try {
    return decodeText(readFileSync(file));
  } catch (error) {
    const problem = HedgerowError.is(error)
      ? `: ${error.message}`
      : ` (${(error as NodeJS.ErrnoException).code}): check path and permissions`;
    throw new HedgerowError("store_failed", `${nameOf(parameter, file)} cannot be read${problem}`);
  }
}

/** Like `readFile`, for a file with a password, which the server would only refuse if a character were replaced. */
export function readLoginFile(parameter: string, file: string): string {
  const text = readFile(parameter, file);
  if (!text.includes("\ufffd") && !text.includes("\0"))
    return text.replace(/^\s*[\r\n]/, "").trimEnd();
  const problem = `${nameOf(parameter, file)} has bytes that are no text in UTF-8`;
  throw new HedgerowError("store_failed", `${problem}: save it as UTF-8`);
}

/** A password_file without a slash may be the password itself. */
function nameOf(parameter: string, file: string): string {
  return parameter !== "password_file" || file.includes("/") ? `${parameter} ${file}` : parameter;
}
