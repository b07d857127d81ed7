import type { Things } from "../fixture.ts";

export function point(longitude: number, latitude: number): object {
  return { type: "Point", coordinates: [longitude, latitude] };
}

export function near(longitude: number, latitude: number, distances: object = {}): object {
  return { $near: { $geometry: point(longitude, latitude), ...distances } };
}

export async function idsOf(
  things: Pick<Things, "find">,
  filter: object,
  options: object = {},
): Promise<unknown[]> {
  return (await things.find({ filter, ...options }).toArray()).map(({ _id }) => _id);
}

/** MongoDB's number for the failure, or "ok". */
export function codeOf(result: Promise<unknown>): Promise<unknown> {
  return result.then(
    () => "ok",
    (error: { details?: { mongoCode?: number } }) => error.details?.mongoCode ?? error,
  );
}
