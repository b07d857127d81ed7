import { geoPath } from "d3-geo";
import { type VNode } from "preact";
import { useMemo } from "preact/hooks";
import { useLoad } from "../../api/use-load.ts";
import { Button } from "../../ui/button.tsx";
import {
  type Sheet,
  type View,
  WHOLE_SHEET,
  anchorOf,
  geometryOf,
  locator,
  projectionOf,
  scaleBarOf,
  sheetFor,
  viewOfAll,
  withRoomForName,
} from "./map-layout.ts";
import { type Place, type Position } from "./places.ts";
import { useView } from "./use-view.ts";

/** The outlines are off by kilometers. Closer than this, they would put the houses of a port into the sea. */
const OUTLINES_SCALE_MAX = 400;

interface PlaceMapProps {
  readonly places: readonly Place[];
  readonly isPlane: boolean;
  /** The center of a `$near`. */
  readonly center: Position | undefined;
  readonly marked: Place | undefined;
  readonly onMark: (place: Place | undefined) => void;
  readonly onOpen: (place: Place) => void;
}

/** Draws places over the outlines of countries. The keyboard reaches the places through the list beside the map. */
export function PlaceMap(props: PlaceMapProps): VNode {
  const { places, isPlane, center } = props;
  const { sheet, fit } = useMemo(() => {
    const positions = places.flatMap(({ figures }) => figures.flatMap(({ paths }) => paths.flat()));
    if (center !== undefined) positions.push(center);
    const chosen = sheetFor(positions, isPlane);
    return { sheet: chosen, fit: (size: Position) => viewOfAll(chosen, positions, size) };
  }, [places]);
  const { element, shown, zoomBy, reset, onKeyDown } = useView(fit);
  const outlines = useLoad(async () => {
    if (isPlane) return undefined;
    const paths = (await import("./outlines.ts")).outlinesIn(projectionOf(sheet, WHOLE_SHEET));
    return (
      <g class="map-land">
        {paths.map((path, at) => (
          <path key={at} d={path} />
        ))}
      </g>
    );
  }, [sheet.type === "earth" && sheet.meridian]);
  const { k, x, y } = shown?.view ?? WHOLE_SHEET;
  const hasLand = outlines.value !== undefined && k <= OUTLINES_SCALE_MAX;
  return (
    <div class="map">
      <div
        ref={element}
        class={hasLand ? "map-window sea" : "map-window"}
        role="application"
        aria-label="Map. Use the arrow keys to pan, and plus and minus to zoom."
        tabIndex={0}
        onKeyDown={onKeyDown}
      >
        <svg aria-hidden="true">
          {hasLand && <g transform={`translate(${x} ${y}) scale(${k})`}>{outlines.value}</g>}
          {shown && <Figures {...props} {...shown} sheet={sheet} />}
        </svg>
      </div>
      <div class="map-buttons">
        <Button icon="plus" label="Zoom in" onClick={() => zoomBy(2)} />
        <Button icon="minus" label="Zoom out" onClick={() => zoomBy(0.5)} />
        <Button icon="fit" label="Show all places" onClick={reset} />
      </div>
      <div class="map-foot">
        {shown && <ScaleBar {...scaleBarOf(sheet, shown.view, shown.size)} />}
        <small>{captionOf(isPlane, k, outlines.error)}</small>
      </div>
    </div>
  );
}

function captionOf(isPlane: boolean, scale: number, error: unknown): string {
  if (isPlane) return "Points in a plane";
  if (error !== undefined) return "Country outlines could not be loaded";
  return scale > OUTLINES_SCALE_MAX ? "Zoom out to see countries" : "Made with Natural Earth";
}

function ScaleBar({ pixels, text }: { pixels: number; text: string }): VNode {
  return (
    <small class="map-scale">
      <span style={{ width: `${pixels}px` }} />
      {text}
    </small>
  );
}

function Figures(props: PlaceMapProps & { sheet: Sheet; view: View; size: Position }): VNode {
  const { places, center, marked, sheet, view } = props;
  const [width, height] = props.size;
  const figures = useMemo(() => figuresOn(sheet, places), [places]);
  const locate = locator(sheet, view);
  // Marking a place must not project all the others again.
  const { dots, named, drawing } = useMemo(() => {
    const draw = geoPath(
      projectionOf(sheet, view).clipExtent([
        [-9, -9],
        [width + 9, height + 9],
      ]),
    );
    const events = (place: Place) => ({
      onClick: () => props.onOpen(place),
      onPointerEnter: () => props.onMark(place),
      onPointerLeave: () => props.onMark(undefined),
    });
    const visible = figures.flatMap(({ place, anchor }, key) => {
      const [x, y] = locate(anchor);
      return x >= 0 && x <= width && y >= 0 && y <= height
        ? [{ key, place, name: place.name, x, y }]
        : [];
    });
    const radius = visible.length > 300 ? 3.5 : 5.5;
    const all = (
      <g class="map-places">
        {figures.map(
          ({ place, type, geometry }, at) =>
            type !== "point" && (
              <path key={at} class={type} d={draw(geometry) ?? ""} {...events(place)} />
            ),
        )}
        {visible.map(({ key, place, x, y }) => (
          <circle key={key} cx={x} cy={y} r={radius} {...events(place)} />
        ))}
      </g>
    );
    return { dots: visible, named: withRoomForName(visible, width), drawing: all };
  }, [figures, view]);
  const mark = dots.find(({ place }) => place === marked);
  return (
    <>
      {drawing}
      <g class="map-notes">
        {named.map(
          ({ key, name, x, y }) =>
            key !== mark?.key && (
              <text key={key} x={x + 9} y={y + 4}>
                {name}
              </text>
            ),
        )}
        {center && <path class="map-center" d={`M${locate(center).join()}m-8,0h16m-8,-8v16`} />}
        {mark && (
          <g class="map-mark" transform={`translate(${mark.x} ${mark.y})`}>
            <circle r={8} />
            <text y={-13} text-anchor={mark.x > width / 2 ? "end" : "start"}>
              {mark.name}
            </text>
          </g>
        )}
      </g>
    </>
  );
}

function figuresOn(sheet: Sheet, places: readonly Place[]) {
  return places.flatMap((place) =>
    place.figures.map((figure) => ({
      place,
      type: figure.type,
      anchor: anchorOf(figure, sheet),
      geometry: geometryOf(figure, sheet),
    })),
  );
}
