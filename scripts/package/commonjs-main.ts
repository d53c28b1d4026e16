import { writeCommonJs } from "./commonjs.ts";

await writeCommonJs();
