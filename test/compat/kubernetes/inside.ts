/** The part of the suite that runs in the namespaces of the rig. Arguments: FOLDER checks|keep. */
import { startKubernetes } from './rig/start.js'

const [folder = ''] = process.argv.slice(2)
process.stdin.on('end', () => process.exit(130)).resume()
await startKubernetes(folder)
process.stdout.write(`Kubernetes runs until Ctrl-C. Try: ${folder}/enter kubectl get nodes\n`)
