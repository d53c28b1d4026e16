/** What a deployment can switch on, and the combinations that the matrix tries. */

export const FEATURES = [
  "TLS",
  "port unification",
  "SASL",
  "chroot",
  "observer",
  "local sessions",
  "read-only mode",
  "Keeper's extensions",
] as const;

export type Feature = (typeof FEATURES)[number];

export interface Deployment {
  readonly name: string;
  readonly features: readonly Feature[];
}

/**
 * For each pair of features, there is a deployment with both, one with neither, and one with each
 * of them alone. So a fault is also found if another feature would hide it.
 */
export const DEPLOYMENTS: readonly Deployment[] = [
  { name: "A", features: FEATURES },
  { name: "B", features: ["TLS", "observer", "local sessions"] },
  { name: "C", features: ["TLS", "port unification", "read-only mode"] },
  { name: "D", features: ["port unification", "SASL", "local sessions", "Keeper's extensions"] },
  { name: "E", features: ["SASL", "chroot", "read-only mode"] },
  { name: "F", features: ["chroot", "observer", "Keeper's extensions"] },
];

/** The features of a deployment that a library uses. It does without those that it lacks. */
export function featuresInUse(
  deployment: Deployment,
  library: { readonly lacks: readonly Feature[] },
): readonly Feature[] {
  return deployment.features.filter((feature) => !library.lacks.includes(feature));
}
