import { toggle } from '../../harness/flags.js'
import { defineSuite } from '../../harness/suite.js'
import { containerChecks } from './containers.js'
import { kafkaChecks } from './kafka.js'

export const suite = defineSuite({
  about: `Tests ottla doctor with the working and broken listeners of an Apache Kafka. With --containers, it uses the
Docker daemon of this Linux machine. If none runs, it installs and starts one, which needs root. It pulls no image.`,
  flags: { containers: toggle('test broken setups in containers instead') },
  run: (context, { flags }) => (flags.containers ? containerChecks : kafkaChecks)(context),
})
