import { run } from '../../harness/process.js'
import type { Runtime } from './runtime.js'

/** The Node.js that runs the suite. It shows that the scenarios themselves are right. */
export const node: Runtime = {
  about: 'the Node.js that runs the suite',
  install: async () => ({ run: (script, options) => run(process.execPath, [script], options) }),
}
