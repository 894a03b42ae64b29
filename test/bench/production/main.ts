import { parseArgs } from 'node:util'
import { describeRounds } from '../page.js'
import { compileLoad, printRows, publishRows, type Row, temporaryFolder } from '../table.js'
import { isSelected } from '../works.js'
import { measureCatchUps } from './catch-up.js'
import { compileClients } from './clients.js'
import type { Setting } from './deployment.js'
import { parsePositive } from './rounds.js'
import { measureTraffic } from './traffic.js'

/*
 * npm run bench -- production [--rounds 3] [--seconds 4] [--warm 50] [--rate 1000] [--mib 2048] [--tls-catch-up]
 *   [--only WORD,...] [--skip-kafka] [--write]
 *
 * Compares three nodes of Ottla with three of Apache Kafka, with default options and the clients of franz-go.
 *
 * --warm          seconds of work before the rounds of a cluster, for Kafka's compiler; Ottla gets a third
 * --rate          records per second of the paced traffic; at a rate that fills all cores, both brokers use the same CPU time
 * --mib           the size of the backlog on which consumers and followers catch up
 * --tls-catch-up  uses TLS for the catch-ups too, so that no broker can use sendfile
 * --only          works whose name contains one of the words: full, paced, alone, without, consumer, follower
 */
export async function productionBench(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      rounds: { type: 'string', default: '3' },
      seconds: { type: 'string', default: '4' },
      warm: { type: 'string', default: '50' },
      rate: { type: 'string', default: '1000' },
      mib: { type: 'string', default: '2048' },
      'tls-catch-up': { type: 'boolean', default: false },
      only: { type: 'string', default: '' },
      'skip-kafka': { type: 'boolean', default: false },
    },
  })
  const folder = temporaryFolder()
  const rows: Row[] = []
  const setting: Setting = {
    names: values['skip-kafka'] ? ['Ottla'] : ['Ottla', 'Kafka'],
    rounds: parsePositive('rounds', values.rounds),
    seconds: parsePositive('seconds', values.seconds),
    warmSeconds: parsePositive('warm', values.warm),
    rate: parsePositive('rate', values.rate),
    backlogMib: parsePositive('mib', values.mib),
    hasTlsCatchUp: values['tls-catch-up'],
    folder,
    load: compileLoad(folder),
    clients: await compileClients(folder),
    isWanted: work => isSelected(work, { only: values.only, except: '' }),
    report: measured => rows.push(...printRows(measured)),
  }
  await measureTraffic(setting)
  await measureCatchUps(setting)
  if (rows.length === 0) throw new Error(`--only ${values.only} matches no work`)
  publishRows('production', rows, describeRounds(setting.rounds), values.only === '')
}
