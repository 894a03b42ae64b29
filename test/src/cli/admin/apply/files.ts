import { writeFileSync } from 'node:fs'
import { PassThrough } from 'node:stream'
import type { TestContext } from 'node:test'
import type { StartBrokerOptions } from '#src/index.js'
import { scratchFolder, writeInto } from '../../../../support/system/scratch-folder.js'
import { startBrokerFor } from '../../../../support/system/started-nodes.js'
import { commandsFor } from '../run.js'

/** Starts a broker with a registry and an authorizer. `file` saves a text, and returns its path. */
export async function brokerForFiles(t: TestContext, options: StartBrokerOptions = {}) {
  const kafka = await startBrokerFor(t, { registry: true, superUsers: ['ANONYMOUS'], ...options })
  const folder = scratchFolder(t)
  let count = 0
  const file = (text: string, name = `${++count}.yaml`) => writeInto(folder, name, text)
  /** The commands of a user whose password is 'secret'. */
  const as = (user: string) => {
    const login = `org.apache.kafka.common.security.scram.ScramLoginModule required username="${user}" password="secret";`
    const path = file('', `${user}.properties`)
    writeFileSync(
      path,
      `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config=${login}\nbasic.auth.user.info=${user}:secret`,
    )
    return commandsFor(kafka, { OTTLA_REGISTRY: kafka.registryUrl!, OTTLA_COMMAND_CONFIG: path })
  }
  return { kafka, file, as, ...commandsFor(kafka, { OTTLA_REGISTRY: kafka.registryUrl! }) }
}

/** Plays a user at a terminal, who answers the question after `meanwhile`. */
export function answering(answer: string, meanwhile: () => Promise<unknown> = async () => {}) {
  const input = new PassThrough()
  const onOutput = (text: string) => text.includes('[y/N]') && meanwhile().then(() => input.write(`${answer}\n`))
  return { input, isTTY: true, onOutput }
}
