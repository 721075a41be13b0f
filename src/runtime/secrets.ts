// Finds secrets in the errors of users' code by their form. `PasswordMask` instead hides passwords that are known.
// No pattern here may scan a stretch of text twice, since an error can have megabytes.

import { truncate } from "./truncate.ts";

const MASK = "...";
/** Maximum characters of a stored error. */
const MAX_STORED_LENGTH = 500;
/** Characters of an error that are searched before it is stored. A long secret then displaces little of the text. */
const MAX_SEARCHED_LENGTH = 8_000;

/** How the name of a secret ends, as in `PGPASSWORD`, `access_token` and `X-Amz-Signature`. */
const NAME = [
  "pass(?:word|wd|phrase)|(?<![a-z])pass(?==)|pwd|secret|token|credentials?|signature|authorization|cookie",
  "(?:api|access|account|private|secret)[_-]?key",
  "(?<=[?&])(?:key|sig|auth)(?==)",
].join("|");
/** The text between a name and its value, as in `name=`, `"name": ` and `\"name\":`. */
const ASSIGNMENT = String.raw`\\?["']? ?(?:=>|[=:]) ?`;
/** A flag before its value, as in `--password ` and, in Python's list of arguments, `'--password', `. */
const FLAG = `--(?:[a-z]{1,20}-){0,3}(?:password|secret|token|api-key)(?:["'], ?| (?!-))`;
/** A quoted value may lack its end, since clients cut long errors. */
const QUOTED = String.raw`(?<quote>\\?["'])[^]*?(?:(?<!\\)\k<quote>|$)`;
/** A bare value ends before white space with the punctuation of a sentence, or before the next setting. */
const BARE = String.raw`\S+?(?=["')\]}]{0,3}[:,]?(?:\s|$)|[&;,][\w-]{1,40}=|",")`;
const NAMED_VALUE = new RegExp(
  String.raw`(?<start>(?:${NAME})${ASSIGNMENT}|${FLAG}|\bbearer )(?:b?${QUOTED}|(?:\[?(?:bearer|basic|token) )?${BARE})`,
  "gi",
);
/** A sentence such as "invalid token: expired". The text after `password:` or a flag never counts as one. */
const SENTENCE = /^(?![pP-])[\w-]+:? [A-Za-z][a-z]{0,14}\.?$/;
/** The password in a connection string of Go's driver for MySQL, `user:password@tcp(host)/database`. */
const MYSQL_PASSWORD = /(?<=(?:^|[\s"'=])[\w.-]{1,32}:)\S{1,128}(?=@(?:tcp|unix)\()/g;

/** Returns the text of an error as it may be stored: without secrets, and with at most 500 characters. */
export function storedError(text: string): string {
  const masked = maskSecrets(text.slice(0, MAX_SEARCHED_LENGTH));
  return truncate(masked, MAX_STORED_LENGTH);
}

/** Replaces the passwords in URLs, and the values after `password=`, `token=` and the like, with `...`. */
export function maskSecrets(text: string): string {
  const masked = maskUrls(text).replace(NAMED_VALUE, (match, start: string, quote = "") =>
    SENTENCE.test(match) ? match : `${start}${quote}${MASK}${quote}`,
  );
  return /@(?:tcp|unix)\(/.test(masked) ? masked.replace(MYSQL_PASSWORD, MASK) : masked;
}

function maskUrls(text: string): string {
  return text
    .split("://")
    .map((part, i, parts) => {
      const before = parts[i - 1];
      if (before === undefined) return part;
      const [url = ""] = part.split(/\s/, 1);
      const isHttp = /https?$/i.test(before.slice(-5));
      const mayBeCut = i === parts.length - 1 && url === part;
      return maskCredentials(url, isHttp, mayBeCut) + part.slice(url.length);
    })
    .join("://");
}

/** `url` lacks its scheme. `mayBeCut`: the URL ends the text, so a client may have cut it within the password. */
function maskCredentials(url: string, isHttp: boolean, mayBeCut: boolean): string {
  const [user] = /^[^:/?#"[]*:(?!\d+(?:[/?"',]|[).:]*$))/.exec(url) ?? [];
  // In HTTP a user without a password is a token, as in https://TOKEN@github.com.
  if (user === undefined) return isHttp ? url.replace(/^[^:/?#"@]+@/, `${MASK}@`) : url;
  // The last @ counts, since a password that is not escaped may contain @ and /.
  const end = url.lastIndexOf("@");
  if (end > user.length) return user + MASK + url.slice(end);
  return mayBeCut && end < user.length && url !== user ? user + MASK : url;
}
