/** The first `most` characters of a longer text, followed by its length. For logs, if a client chooses the text. */
export function shorten(text: string, most: number): string {
  return text.length <= most ? text : `${text.slice(0, most)}… (${text.length} characters)`;
}
