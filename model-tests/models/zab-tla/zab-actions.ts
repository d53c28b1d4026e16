/**
 * ZooKeeper's protocol specification (Zab.tla in apache/zookeeper) as a function from a state to
 * its successors. The actions have the specification's names; they are in zab-election.ts,
 * zab-recovery.ts and zab-broadcast.ts. This translation tests the model checker itself, which must
 * find exactly the states that TLC, the checker of TLA+, finds.
 *
 * If several branches of a disjunction in the specification are true, TLC generates the successor
 * once for each. The actions here emit it equally often, so that the numbers of generated states
 * are equal too.
 */

import type { EmitSuccessor, Words } from "../../checker/model.ts";
import {
  followerProcessCOMMIT,
  followerProcessPROPOSE,
  leaderBroadcastPROPOSE,
  leaderProcessACK,
  leaderProcessRequest,
} from "./zab-broadcast.ts";
import { followLeader, restart, timeout, updateLeader } from "./zab-election.ts";
import { FOLLOWING, LEADING, LOOKING, Violated } from "./zab-layout.ts";
import {
  connectAndFollowerSendCEPOCH,
  followerProcessCOMMITLD,
  followerProcessNEWEPOCH,
  followerProcessNEWLEADER,
  leaderProcessACKEPOCH,
  leaderProcessACKLD,
  leaderProcessCEPOCH,
} from "./zab-recovery.ts";
import { INIT_PC, type ZabStep } from "./zab-step.ts";
import { MessageType } from "./zab-values.ts";

export function initialState({ at, values, bounds }: ZabStep): Words {
  const { servers } = bounds;
  const words = new Int32Array(at.width);
  words.fill(values.emptyHistory, at.history, at.history + servers);
  words.fill(values.noAckEpochs(servers), at.ackeRecv, at.ackeRecv + servers);
  words.fill(values.emptyChannel, at.msgs, at.msgs + servers * servers);
  words[at.proposalMsgsLog] = values.noProposals;
  words[at.pc] = INIT_PC;
  return words;
}

/** The specification's Next. `i` and `j` are servers, counted from 0. */
export function successors(step: ZabStep, now: Words, emit: EmitSuccessor): void {
  step.now = now;
  step.emit = emit;

  const { servers } = step.bounds;
  for (let i = 0; i < servers; i++) {
    const state = now[step.at.state + i] as number;
    if (state === LOOKING) {
      updateLeader(step, i);
      followLeader(step, i);
    } else if (state === LEADING) {
      leaderProcessRequest(step, i);
      leaderBroadcastPROPOSE(step, i);
    }
    restart(step, i);

    for (let j = 0; j < servers; j++) {
      if (j === i) continue;
      if (state === LEADING) {
        timeout(step, i, j);
        connectAndFollowerSendCEPOCH(step, i, j);
      }
      receive(step, i, j, state);
    }
  }
}

/** Server i receives the oldest message from j, whose type determines the action. */
function receive(step: ZabStep, i: number, j: number, state: number): void {
  const head = step.values.head(step.channel(j, i));
  if (head === -1) return;

  const { type, mark, data, history } = step.values.messageAt(head);

  if (state === LEADING && ((step.now[step.at.learners + i] as number) & (1 << j)) !== 0) {
    if (type === MessageType.CEPOCH) return leaderProcessCEPOCH(step, i, j, mark);
    if (type === MessageType.ACKEPOCH) return leaderProcessACKEPOCH(step, i, j, mark, history);
    if (type === MessageType.ACKLD) return leaderProcessACKLD(step, i, j, mark);
    if (type === MessageType.ACK) return leaderProcessACK(step, i, j, mark);
  }

  if (state === FOLLOWING && step.now[step.at.connectInfo + i] === j + 1) {
    if (type === MessageType.NEWEPOCH) return followerProcessNEWEPOCH(step, i, j, mark);
    if (type === MessageType.NEWLEADER) return followerProcessNEWLEADER(step, i, j, mark, history);
    if (type === MessageType.COMMITLD) return followerProcessCOMMITLD(step, i, j, mark);
    if (type === MessageType.PROPOSE) return followerProcessPROPOSE(step, i, j, mark, data);
    if (type === MessageType.COMMIT) return followerProcessCOMMIT(step, i, j, mark);
  }

  filterNonexistentMessage(step, i, j);
}

/** Reports a message that no action can receive; it must not exist. */
function filterNonexistentMessage(step: ZabStep, i: number, j: number): void {
  step.begin();
  step.discard(j, i);
  step.flag(Violated.messageIllegal);
  step.finishUnrecorded("FilterNonexistentMessage", i, j);
}
