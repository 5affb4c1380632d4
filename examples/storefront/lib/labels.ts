// Options and attributes have the same names and values in every language. Only what the shopper reads comes from their labels.
import type { ProductPage } from "stanchion-client";

export type Labels = ProductPage["labels"];

/** A plain lookup would find a function for a value such as "constructor". */
const lookUp = <T>(map: Record<string, T> | null | undefined, key: string) => (map && Object.hasOwn(map, key) ? map[key] : undefined);

export const nameLabel = (labels: Labels, name: string) => lookUp(labels, name)?.label ?? name;

export const valueLabel = (labels: Labels, name: string, value: string) => lookUp(lookUp(labels, name)?.values, value) ?? value;

/** Returns a name such as "Tasse, Bleu, Grand". */
export function variantName(productName: string, options: Record<string, string>, labels: Labels) {
  return [productName, ...Object.entries(options).map(([name, value]) => valueLabel(labels, name, value))].join(", ");
}
