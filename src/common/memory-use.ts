/** How much of a limit on memory is in use. The log and `zoetrope status` judge that alike. */

export interface MemoryUse {
  readonly usedBytes: number;
  readonly limitBytes: number;
}

/** The alerts in deploy/prometheus/alerts.yml fire at the same share. */
export const SCARCE_SHARE = 0.8;

/** Whether so much is in use that the operator should act. */
export function isScarce({ usedBytes, limitBytes }: MemoryUse): boolean {
  return usedBytes > SCARCE_SHARE * limitBytes;
}
