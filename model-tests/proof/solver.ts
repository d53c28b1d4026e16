/**
 * Runs the SMT solver Z3, compiled to WebAssembly, on the questions of the check `proof`.
 */
import { init, killThreads, type Z3_context, Z3_error_code, Z3_lbool } from "z3-solver";

interface Answer {
  readonly verdict: "sat" | "unsat" | "unknown";
  /** If the verdict is sat: the values of constants, by name. */
  readonly values: ReadonlyMap<string, string>;
}

/**
 * Takes declarations and assertions in SMT-LIB, and soft assertions of which it meets as many as it
 * can.
 * @throws Error if the solver does not accept one
 */
export type Solve = (commands: readonly string[], soft?: readonly string[]) => Promise<Answer>;

const SETTINGS = {
  /** A limit in Z3's own units of work, so that the verdict is the same on every machine. A
   * question that reaches it takes 10 to 20 s. */
  rlimit: "5000000",
  // Axioms are applied to terms of limited depth first. Otherwise each new term would lead to
  // another one.
  "smt.qi.eager_threshold": "3.5",
  "smt.qi.lazy_threshold": "6",
};

type Api = Awaited<ReturnType<typeof init>>["Z3"];

/** Starts Z3, calls `use` with a function that asks it, and stops Z3's threads afterwards. */
export async function withSolver<T>(use: (solve: Solve) => Promise<T>): Promise<T> {
  const { Z3, em } = await init();
  for (const [name, value] of Object.entries(SETTINGS)) Z3.global_param_set(name, value);
  const config = Z3.mk_config();

  // Each question gets a context of its own, so nothing is left of an earlier one.
  const solve: Solve = async (commands, soft = []) => {
    // Z3's filter for relevant terms tames quantifiers. Without any, it only costs time.
    const hasQuantifiers = commands.some((command) => command.includes("(forall "));
    Z3.global_param_set("smt.relevancy", hasQuantifiers ? "2" : "0");

    const context = Z3.mk_context(config);
    try {
      const load = soft.length === 0 ? solverFor : optimizerFor;
      const { check, model } = load(Z3, context, [...commands, ...soft].join("\n"));
      const code = Z3.get_error_code(context);
      if (code !== Z3_error_code.Z3_OK) {
        throw new Error(`The solver refuses a command: ${Z3.get_error_msg(context, code)}`);
      }

      const result = await check();
      if (result !== Z3_lbool.Z3_L_TRUE) {
        return { verdict: result === Z3_lbool.Z3_L_FALSE ? "unsat" : "unknown", values: new Map() };
      }

      const lines = Z3.model_to_string(context, model()).matchAll(/^(\S+) -> (.*)$/gm);
      return {
        verdict: "sat",
        values: new Map([...lines].map(([, name, value]) => [name!, value!])),
      };
    } finally {
      Z3.del_context(context);
    }
  };

  try {
    return await use(solve);
  } finally {
    await killThreads(em);
  }
}

/**
 * Loads the commands into a solver.
 *
 * This does not use eval_smtlib2_string, whose thread reads the text after its memory was released.
 */
function solverFor(Z3: Api, context: Z3_context, text: string) {
  const solver = Z3.mk_simple_solver(context);
  Z3.solver_inc_ref(context, solver);
  Z3.solver_from_string(context, solver, text);
  return {
    check: () => Z3.solver_check(context, solver),
    model: () => Z3.solver_get_model(context, solver),
  };
}

/** Like `solverFor`, but for commands with soft assertions. */
function optimizerFor(Z3: Api, context: Z3_context, text: string) {
  const optimizer = Z3.mk_optimize(context);
  Z3.optimize_inc_ref(context, optimizer);
  Z3.optimize_from_string(context, optimizer, text);
  return {
    check: () => Z3.optimize_check(context, optimizer, []),
    model: () => Z3.optimize_get_model(context, optimizer),
  };
}
