import { toggle } from '../../harness/flags.js'
import { positive, readFlags, turnFlags } from '../flags.js'
import { describeRounds } from '../page.js'
import { compileLoad, printRows, publishRows, type Row, temporaryFolder } from '../table.js'
import { isSelected } from '../works.js'
import { measureCatchUps } from './catch-up.js'
import { compileClients } from './clients.js'
import type { Setting } from './deployment.js'
import { measureTraffic } from './traffic.js'

const ABOUT = `Compares three nodes of Ottla with three of Apache Kafka, with default options and the clients of
franz-go. Words for --only: full, paced, alone, without, consumer, follower.`

const FLAGS = {
  ...turnFlags(4, 50),
  rate: positive('paced records per second; if they fill all cores, both brokers use the same CPU time', 1000),
  mib: positive('the size of the backlog on which consumers and followers catch up', 2048),
  'tls-catch-up': toggle('use TLS for the catch-ups too, so that no broker can use sendfile'),
}

export async function productionBench(args: readonly string[]): Promise<void> {
  const { values } = readFlags('production', ABOUT, FLAGS, args)
  const folder = temporaryFolder()
  const rows: Row[] = []
  const setting: Setting = {
    ...values,
    names: values['skip-kafka'] ? ['Ottla'] : ['Ottla', 'Kafka'],
    warmSeconds: values.warm,
    backlogMib: values.mib,
    hasTlsCatchUp: values['tls-catch-up'],
    folder,
    load: compileLoad(folder),
    clients: await compileClients(folder),
    isWanted: work => isSelected(work, values),
    report: measured => rows.push(...printRows(measured)),
  }
  await measureTraffic(setting)
  await measureCatchUps(setting)
  if (rows.length === 0) throw new Error(`--only ${values.only} matches no work`)
  publishRows('production', rows, describeRounds(setting.rounds), values.only === '')
}
