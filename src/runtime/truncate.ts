/** The first `maxLength` UTF-16 units of a text. Half of a surrogate pair, which UTF-8 cannot encode, becomes U+FFFD. */
export function truncate(text: string, maxLength: number): string {
  return text.slice(0, maxLength).toWellFormed();
}
