/** The part of the suite that runs in the namespaces of the rig. Arguments: FOLDER [check] [keep]. */
import { checkChart } from './checks.js'
import { startKubernetes } from './rig/start.js'

const [folder = '', ...steps] = process.argv.slice(2)
process.stdin.on('end', () => process.exit(130)).resume()
await startKubernetes(folder)
const status = steps.includes('check') ? await checkChart(folder) : 0
if (!steps.includes('keep')) process.exit(status)
process.stdout.write(`Kubernetes runs until Ctrl-C. Try: ${folder}/enter kubectl get pods --all-namespaces\n`)
