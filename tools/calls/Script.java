// Reads a file of call scripts, and writes it back with the recorded results.

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** One script. Its lines are shared with its file, so that {@link File#save} writes the results. */
record Script(String name, List<String> protocols, List<Line> defaults, List<Line> lines) {
    /** A line of a file. */
    static final class Line {
        private static final String ARROW = " => ";
        private static final int RESULT_COLUMN = 48;

        final String text;
        private String result;

        Line(String line) {
            int arrow = line.startsWith("#") ? -1 : line.indexOf(ARROW);
            text = (arrow < 0 ? line : line.substring(0, arrow)).stripTrailing();
            result = arrow < 0 ? null : line.substring(arrow + ARROW.length());
        }

        List<String> words() {
            return List.of(text.strip().split(" +")).stream().map(word -> word.equals("''") ? "" : word).toList();
        }

        boolean isCall() {
            return !List.of("set", "step", "fill", "sleep").contains(words().getFirst());
        }

        /** Sets the result from that of each group protocol. */
        void record(Map<String, String> results) {
            result = results.values().stream().distinct().count() == 1
                    ? results.values().iterator().next()
                    : results.entrySet().stream()
                            .map(entry -> entry.getKey() + ": " + entry.getValue())
                            .collect(Collectors.joining(" || "));
        }

        @Override
        public String toString() {
            return result == null ? text : ("%-" + RESULT_COLUMN + "s").formatted(text) + ARROW + result;
        }
    }

    /** A file of scripts. */
    record File(Path path, List<Line> lines, List<Script> scripts) {
        static File read(Path path) throws IOException {
            List<Line> lines = Files.readAllLines(path).stream().map(Line::new).toList();
            List<Line> defaults = new ArrayList<>();
            List<Script> scripts = new ArrayList<>();
            for (Line line : lines) {
                if (line.text.isBlank() || line.text.strip().startsWith("#")) {
                    continue;
                }
                List<String> words = line.words();
                switch (words.getFirst()) {
                    case "defaults" -> defaults.add(line);
                    case "script" -> {
                        List<String> protocols = words.size() > 2 ? words.subList(2, words.size()) : List.of("");
                        scripts.add(new Script(words.get(1), protocols, defaults, new ArrayList<>()));
                    }
                    default -> scripts.getLast().lines.add(line);
                }
            }
            return new File(path, lines, scripts);
        }

        void save() throws IOException {
            Files.write(path, lines.stream().map(Line::toString).toList());
        }
    }

    List<Line> calls() {
        return lines.stream().filter(Line::isCall).toList();
    }

    boolean isRecorded() {
        return calls().stream().allMatch(line -> line.result != null);
    }

    /** Removes the results, so that those of an earlier version of the script cannot stay. */
    void forget() {
        lines.forEach(line -> line.result = null);
    }
}
