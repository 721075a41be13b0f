/** A response with one line of plain text. */
export function line(status: number, text: string): Response {
  return plain(status, `${text}\n`);
}

export function plain(status: number, text: string): Response {
  return new Response(text, {
    status,
    headers: {
      "content-type": "text/plain; charset=utf-8",
      // Values may be any text, so no browser may interpret them as HTML.
      "x-content-type-options": "nosniff",
      "cache-control": "no-store",
    },
  });
}
