import { survivorScenario } from './procedures/survivor.js'
import type { Scenario } from './site.js'

export const procedureScenarios: readonly Scenario[] = [survivorScenario]
