import { expect, test } from "vitest";
import { DerError } from "./der.ts";
import { subjectOf } from "./x509-subject.ts";

/**
 * Certificates made by openssl, with their names as Java 17's X500Principal.getName prints them.
 */
const CERTIFICATES: readonly (readonly [name: string, base64: string])[] = [
  [
    String.raw`1.2.840.113549.1.9.1=#16056140622e63,CN=a\=b \#c\; \<d\> \"e\" \\f é\ ,OU=eng+UID=u1,O=Org\, Inc,ST=CA,C=US`,
    "MIICXzCCAgWgAwIBAgIUNQdm8Z+6xt6rKgd9oNzjhyK+pUMwCgYIKoZIzj0EAwIwgYQxCzAJBgNVBAYTAlVTMQswCQYDVQQIDAJD" +
      "QTERMA8GA1UECgwIT3JnLCBJbmMxHjAKBgNVBAsMA2VuZzAQBgoJkiaJk/IsZAEBDAJ1MTEfMB0GA1UEAwwWYT1iICNjOyA8ZD4g" +
      "ImUiIFxmIMOpIDEUMBIGCSqGSIb3DQEJARYFYUBiLmMwHhcNMjYxMjE4MDQyODAyWhcNMjYxMjIwMDQyODAyWjCBhDELMAkGA1UE" +
      "BhMCVVMxCzAJBgNVBAgMAkNBMREwDwYDVQQKDAhPcmcsIEluYzEeMAoGA1UECwwDZW5nMBAGCgmSJomT8ixkAQEMAnUxMR8wHQYD" +
      "VQQDDBZhPWIgI2M7IDxkPiAiZSIgXGYgw6kgMRQwEgYJKoZIhvcNAQkBFgVhQGIuYzBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IA" +
      "BN/EL47XskUdjXd43iN3cqTjp6qdZi1KaanXG+q1UmwxMjmlI1trpYIgnwrOEgDlfycNg3UtcsFhpBjYxh4YnCqjUzBRMB0GA1Ud" +
      "DgQWBBT/+htMrjrRqj1FXuAl29FYYY2lpTAfBgNVHSMEGDAWgBT/+htMrjrRqj1FXuAl29FYYY2lpTAPBgNVHRMBAf8EBTADAQH/" +
      "MAoGCCqGSM49BAMCA0gAMEUCIAYEXUfB30eyuusNB9Zqi1JBI6nEaRBGfM8FeJmIx94FAiEA8TEMPfyAQXC4hTvbvcA6KljnP3Rc" +
      "yym4D3PNwBA3cxg=",
  ],
  [
    String.raw`CN=\#x,2.5.4.5=#13023132,L=\ lead\ ,DC=example,DC=org`,
    "MIICBjCCAa2gAwIBAgIUPLYk3QZK18tki//MDm+FCEzKxo8wCgYIKoZIzj0EAwIwWTETMBEGCgmSJomT8ixkARkWA29yZzEXMBUG" +
      "CgmSJomT8ixkARkWB2V4YW1wbGUxDzANBgNVBAcMBiBsZWFkIDELMAkGA1UEBRMCMTIxCzAJBgNVBAMMAiN4MB4XDTI2MTIxODA0" +
      "MjgwMloXDTI2MTIyMDA0MjgwMlowWTETMBEGCgmSJomT8ixkARkWA29yZzEXMBUGCgmSJomT8ixkARkWB2V4YW1wbGUxDzANBgNV" +
      "BAcMBiBsZWFkIDELMAkGA1UEBRMCMTIxCzAJBgNVBAMMAiN4MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAECtZEj6XGGHreHSeg" +
      "Al8pr8JL+ltncmcRCt4tkgfApuqzGYYcfxRwS1ZeswDnwW3nrMdVQkRevS+eg3NPZYfDB6NTMFEwHQYDVR0OBBYEFGJjjGBN2zPi" +
      "rnPLzmz6PIxFEE9mMB8GA1UdIwQYMBaAFGJjjGBN2zPirnPLzmz6PIxFEE9mMA8GA1UdEwEB/wQFMAMBAf8wCgYIKoZIzj0EAwID" +
      "RwAwRAIgMH+TEJT05RUhn1fTJbYJVAyJup/1wmR72zME/BVDxVICIENtVPlVffNxahJMpraovE1+HWZaY+t+k2TS6gQMilpH",
  ],
];

test("a certificate's subject has the same text as in Java, because ACLs are compared as text", () => {
  for (const [name, base64] of CERTIFICATES) {
    expect(subjectOf(Buffer.from(base64, "base64"))).toBe(name);
  }
});

test("bytes that are not a certificate cause an error", () => {
  const whole = Buffer.from(CERTIFICATES[0]![1], "base64");
  for (const bytes of [Buffer.alloc(0), whole.subarray(0, 100), Buffer.from("3003020101", "hex")]) {
    expect(() => subjectOf(bytes)).toThrow(DerError);
  }
});
