export { type LogLine, logLineWithoutData } from "./diagnostics.ts";
export { type ConfigSources, loadConfig } from "./load-config.ts";
export { type RunningServer, runServer } from "./run-server.ts";
export { serve } from "./serve.ts";
export { SETTINGS, type Setting } from "./exported-settings.ts";
export { type ServerConfig, type SettingName } from "./settings.ts";
