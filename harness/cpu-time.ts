/** The CPU time of this process in ms. A budget in it buys the same work on a busy machine. */
export function cpuTimeMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
