// The parameter `url_file` names a file with the whole URL, which a secret store may replace at any time.
import { HedgerowError } from "../../../errors.ts";
import { type UrlParameters, UrlProblem } from "./parameters.ts";
import { readLoginFile } from "./read-file.ts";
import { checkValues, readUrl } from "./url.ts";

/** The parameters that belong into the file. Beside `url_file` they would hide the file's changes. */
const LOGIN_PARAMETERS = ["user", "password", "password_file"] as const;

/**
 * One URL with a user and a database, and without an @ after its host. In any other text, such as half a URL or two
 * URLs, a part of a password may pass for a host, a database or a parameter, which errors would show.
 */
const WHOLE_URL = /^(?=.*(@|[?&]user=))postgres(ql)?:\/\/[^\s/]*\/(?!\S*:\/\/)[^\s@?][^\s@]*$/;

/** Throws `UrlProblem` if `url_file` is no path, or stands beside a login. Reads no file. */
export function checkUrlFile(parameters: UrlParameters): void {
  const { url_file: file } = parameters;
  if (file === undefined) return;
  // Errors show the path, so it must not be a misplaced URL or password.
  if (!file.includes("/") || /:\/\/|:.*@/s.test(file))
    throw new UrlProblem("url_file must be a path with a slash, such as ./url");
  if (LOGIN_PARAMETERS.some((name) => name in parameters))
    throw new UrlProblem("the login comes from url_file: put user and password only there");
}

/** Adds the parameters of the file that `url_file` names. The given ones have priority. Throws `store_failed`. */
export function withUrlFile(given: UrlParameters): UrlParameters {
  const { url_file: file } = given;
  if (file === undefined) return given;
  const url = readLoginFile("url_file", file).trim();
  try {
    if (!WHOLE_URL.test(url)) {
      const form = "postgres://USER:PASSWORD@HOST/DATABASE";
      throw new UrlProblem(
        `write only ${form} into it, with / @ and spaces in a value as %2F %40 and %20`,
      );
    }
    const inFile = readUrl(url);
    if ("url_file" in inFile) throw new UrlProblem("remove url_file from the file");
    const parameters = { ...inFile, ...given };
    checkValues(parameters);
    return parameters;
  } catch (error) {
    if (!(error instanceof UrlProblem)) throw error;
    throw new HedgerowError("store_failed", `url_file ${file} has no valid URL: ${error.message}`);
  }
}
