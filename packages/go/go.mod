module trialkafka

go 1.22
