/** The variables that no file in test/deployments shows the effect of. */
import { expect, test } from "vitest";
import { bitnami } from "./bitnami.ts";
import { confluent } from "./confluent.ts";
import { type Image, Variables } from "./image.ts";
import { official } from "./official.ts";

function settingsOf(image: Image, environment: Record<string, string>) {
  const variables = new Variables(environment);
  const { settings } = image.setUp(variables);
  expect(variables.unused).toEqual([]);
  return Object.fromEntries(settings);
}

test("the official image adds the words of ZOO_CFG_EXTRA", () => {
  const environment = {
    ZOO_CFG_EXTRA: "snapCount=5000 tickTime=50",
    ZOO_ADMINSERVER_ENABLED: "false",
  };
  const expected = { snapCount: "5000", tickTime: "50", "admin.enableServer": "false" };
  expect(settingsOf(official({}), environment)).toMatchObject(expected);
});

test("Bitnami's image sets its ports, and any key with ZOO_CFG_", () => {
  const ports = { ZOO_PORT_NUMBER: "2182", ZOO_ADMIN_SERVER_PORT_NUMBER: "8081" };
  const environment = {
    ...ports,
    ALLOW_ANONYMOUS_LOGIN: "yes",
    ZOO_CFG_admin_serverAddress: "127.0.0.1",
  };

  const expected = {
    clientPort: "2182",
    "admin.serverPort": "8081",
    "admin.serverAddress": "127.0.0.1",
  };

  expect(settingsOf(bitnami, environment)).toMatchObject(expected);
});

test.for([
  [official({}), {}],
  [bitnami, { ALLOW_ANONYMOUS_LOGIN: "yes" }],
  [confluent, { ZOOKEEPER_CLIENT_PORT: "2181" }],
] as const)("an image opens the AdminServer, as its original does: %#", ([image, environment]) => {
  expect(settingsOf(image, environment)["admin.enableServer"]).toBe("true");
});

test("a Unicode space is a part of a variable's value", () => {
  const environment = { ZOO_CFG_EXTRA: "ssl.keyStore.password=a\u3000b=\u00a0" };
  expect(settingsOf(official({}), environment)).toMatchObject({
    "ssl.keyStore.password": "a\u3000b=\u00a0",
  });
});
