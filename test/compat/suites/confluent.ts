import { join } from 'node:path'
import { compatDirectory } from '../broker.js'
import { pythonPackages } from '../cache.js'
import { runClientProgram, type Suite } from '../suite.js'
import { versions } from '../versions.js'

export const confluentPython = () => pythonPackages('confluent', { 'confluent-kafka': versions.confluentKafka })

/** Checks of confluent-kafka for Python, which uses the latest librdkafka and its admin client. */
export const confluentSuite: Suite = {
  name: 'confluent',
  about: `confluent-kafka ${versions.confluentKafka} for Python: the newest librdkafka`,
  install: confluentPython,
  run: async context => {
    await runClientProgram('confluent', context, {
      command: await confluentPython(),
      args: ['-B', 'main.py'],
      cwd: join(compatDirectory, 'clients', 'confluent'),
      env: { PYTHONUNBUFFERED: '1' },
      timeoutMs: 300_000,
    })
  },
}
