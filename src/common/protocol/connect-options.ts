/**
 * Options for every outgoing TCP connection. If a name has several addresses, Node abandons each
 * attempt but the last after 250 ms, so a distant server with an unreachable IPv6 address could
 * never be reached. This limit allows for the longest round trips, and for one lost SYN.
 */
export const PATIENT_CONNECT = { autoSelectFamilyAttemptTimeout: 2000 } as const;
