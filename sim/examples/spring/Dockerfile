FROM eclipse-temurin:25-jre
COPY target/shipping.jar /shipping.jar
CMD ["java", "-jar", "/shipping.jar"]
