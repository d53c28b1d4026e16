/** What a server that may lead needs from its environment, beyond what every role needs. */
import type { RoleClients, RoleServices } from "../services/role-services.ts";
import type { LeaderBroadcast } from "./leader-broadcast.ts";
import type { Leadership, Primary } from "./primary.ts";

export interface LeaderServices extends RoleServices {
  readonly clients: LeaderClients;
}

export interface LeaderClients extends RoleClients {
  /** Creates the object that turns requests into txns and has them broadcast. */
  primary(broadcast: LeaderBroadcast, leadership: Leadership): Primary;
}
