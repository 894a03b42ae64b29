import type { BrokerConfig } from '../config/broker-config.js'
import type { BrokerOptionName, BrokerValues } from '../config/options.js'

/** The names of the options whose values have this type. */
type OptionName<Value> = {
  [Name in BrokerOptionName]: BrokerValues[Name] extends Value ? Name : never
}[BrokerOptionName]

/** For each field of `View`, the option that has its value, or a function that computes it. */
export type ConfigSources<View> = {
  readonly [Field in keyof View]-?: OptionName<View[Field]> | ((config: BrokerConfig) => View[Field])
}

/** Returns an object whose fields always have the current values of their options. */
export function liveConfig<View>(config: () => BrokerConfig, sources: ConfigSources<View>): View {
  const view = {} as View
  for (const [field, source] of Object.entries<BrokerOptionName | ((config: BrokerConfig) => unknown)>(sources)) {
    const get = typeof source === 'string' ? () => config().get(source) : () => source(config())
    Object.defineProperty(view, field, { get })
  }
  return view
}
