import { join } from 'node:path'
import { runOrThrow } from '../../harness/process.js'
import { installed } from '../cache.js'
import { installPrograms, type Programs } from '../mixed/programs.js'
import { NodeGroup } from '../node-group.js'
import { oracleVersion } from '../upstream/record.js'

const DUMP_MS_MAX = 600_000

/**
 * Installs Kafka with an archive of its loaded classes (AppCDS). The stories start Kafka about a hundred times, and much
 * of a start goes into loading classes.
 */
export async function installQuickKafka(): Promise<Programs> {
  const programs = await installPrograms()
  const withFlag = (flag: string): Programs => ({
    ...programs,
    kafkaServer: (properties, flags = []) => programs.kafkaServer(properties, [...flags, flag]),
  })
  const spec = [oracleVersion(), programs.kafkaServer(''), (await runOrThrow('java', ['-version'])).stderr]
  const folder = await installed('kafka-classes', spec, async directory => {
    const group = await NodeGroup.start({
      name: 'kafka-classes',
      nodes: [{ kind: 'kafka', id: 1, roles: 'broker,controller' }],
      listeners: { PLAINTEXT: 'PLAINTEXT' },
      options: [],
      programs: withFlag(`-XX:ArchiveClassesAtExit=${join(directory, 'classes.jsa')}`),
    })
    await group.program(1)!.stop('SIGTERM', DUMP_MS_MAX)
    await group.remove()
  })

  const quick = withFlag(`-XX:SharedArchiveFile=${join(folder, 'classes.jsa')}`)
  // The archive is valid only for the server's class path, so tools get the server's command up to its main class.
  const javaArgs = quick.kafkaServer('').slice(1, -2)
  return { ...quick, kafkaTool: (main, args) => ['java', [...javaArgs, main, ...args]] }
}
