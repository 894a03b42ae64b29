import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { CompiledScripts } from './compiled-scripts.js'
import { explainOldNode } from './node-build.js'

const problem = explainOldNode()
if (problem !== null) throw new Error(problem)

/** The library's exports, shared by `import` and `require`. Loaded once per process, from bytecode if possible. */
export const library = new CompiledScripts(dirname(fileURLToPath(import.meta.url))).load('library.cjs')
