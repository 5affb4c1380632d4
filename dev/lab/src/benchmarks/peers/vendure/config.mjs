// The configuration that Vendure's servers and its import share.
import { DefaultJobQueuePlugin, DefaultLogger, DefaultSearchPlugin, LogLevel, dummyPaymentHandler } from "@vendure/core";

export const config = {
  authOptions: {
    tokenMethod: "bearer",
    superadminCredentials: { identifier: "lab", password: "only-for-this-benchmark" },
  },
  dbConnectionOptions: { type: "postgres", url: process.env.DATABASE_URL },
  logger: new DefaultLogger({ level: LogLevel.Warn }),
  paymentOptions: { paymentMethodHandlers: [dummyPaymentHandler] },
  plugins: [DefaultJobQueuePlugin.init({}), DefaultSearchPlugin.init({ bufferUpdates: true, indexStockStatus: true })],
};
