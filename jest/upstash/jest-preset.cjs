// On Windows, Jest 29 looks for a preset by its path, and not in `exports`.
module.exports = require("../../dist/jest-upstash-preset.cjs");
