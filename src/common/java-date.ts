/** Dates as Apache ZooKeeper prints them, for output that scripts parse. */

/** java.util.Date.toString in UTC: `Sun Nov 22 19:52:29 UTC 2026`. */
export function javaDate(wallMs: number): string {
  // toUTCString: `Sun, 22 Nov 2026 19:52:29 GMT`
  const [weekday, day, month, year, time] = new Date(wallMs)
    .toUTCString()
    .replace(",", "")
    .split(" ");
  return `${weekday} ${month} ${day} ${time} UTC ${year}`;
}
