/** The part of the suite that runs in the namespaces of the rig. Arguments: FOLDER [check] [upgrade] [keep]. */

import { part } from '../../harness/checks.js'
import { checkChart } from './checks.js'
import { startKubernetes } from './rig/start.js'

const [folder = '', ...steps] = process.argv.slice(2)
process.stdin.on('end', () => process.exit(130)).resume()
await startKubernetes(folder)
const report = (result: object) => console.log(JSON.stringify(result))
const context = { bootstrap: '', prefix: '', match: '', report, defer: () => {} }
if (steps.includes('check')) await part(context, '', context => checkChart(context, folder, steps.includes('upgrade')))
if (!steps.includes('keep')) process.stdout.write('', () => process.exit(0))
else process.stdout.write(`Kubernetes runs until Ctrl-C. Try: ${folder}/enter kubectl get pods --all-namespaces\n`)
