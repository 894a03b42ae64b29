import { disasterProcedures } from './procedures/disasters.js'
import { maintenanceProcedures } from './procedures/maintenance.js'
import { migrationProcedures } from './procedures/migrations.js'
import { mirrorPodScenario } from './procedures/mirror-pod.js'
import { mirrorProcedures } from './procedures/mirrors.js'
import { otherHistoryProcedure } from './procedures/other-history.js'
import { podProcedures } from './procedures/pods.js'
import { survivorScenario } from './procedures/survivor.js'
import type { Scenario } from './site.js'

/** The procedures of the manual that destroy or replace something. */
export const procedures = [
  ...maintenanceProcedures,
  ...disasterProcedures,
  otherHistoryProcedure,
  ...migrationProcedures,
  ...mirrorProcedures,
  ...podProcedures,
]

export const procedureScenarios: readonly Scenario[] = [
  survivorScenario,
  mirrorPodScenario,
  ...procedures.flatMap(one => one.scenarios(process.env.ALL_MISTAKES === '1')),
]
